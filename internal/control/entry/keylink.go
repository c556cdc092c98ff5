package entry

// TypeKeyLinked adds the revocation of an API key to an incident. It is separate from TypeRevoked, because the
// incident can be opened later, and can be hidden from readers who see the revocation.
const TypeKeyLinked = "key.linked"

// KeyLinkedBody is the body of TypeKeyLinked.
type KeyLinkedBody struct {
	ID       string `json:"id"`
	Incident string `json:"incident"`
}
