package order

// SubjectRevokedKeys is where a gateway asks for the RevokedKeys. The request is empty.
const SubjectRevokedKeys = "andon.revoked-keys"

// MaxRevokedKeys is the largest number of keys in RevokedKeys.
const MaxRevokedKeys = 1000

// RevokedKeys are the API keys that were revoked last. A gateway uses them only to record who has sent a refused
// request. They are not part of the policy, and no decision depends on them.
type RevokedKeys struct {
	Keys []RevokedKey `json:"keys"`
}

// RevokedKey identifies a revoked API key.
type RevokedKey struct {
	ID   string `json:"id"`
	Hash string `json:"hash"` // hex SHA-256 of the secret
	Org  string `json:"org,omitempty"`
}
