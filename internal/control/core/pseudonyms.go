package core

// Pseudonyms makes the pseudonyms by which gateways record and report end users.
type Pseudonyms interface {
	// ID identifies the key: pseudonyms can be compared if their IDs are equal.
	ID() string
	// Key returns the secret that joining gateways get.
	Key() []byte
	// Of returns "~" and 16 hex digits. Pass correction.FoldUser(name) for the pseudonym that all
	// spellings of a name share.
	Of(name string) string
}
