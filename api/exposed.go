package api

// The ways in which callers get a faulty version.
const (
	ExposedByDefault   = "default"   // They ask for the model, without a version.
	ExposedByPin       = "pin"       // A pin sends them to it.
	ExposedByFallback  = "fallback"  // It serves them instead of a restricted model.
	ExposedByName      = "name"      // They ask for the version, or for another entry that serves it.
	ExposedByProvider  = "provider"  // The provider responds with it when a gateway asks for another version.
	ExposedByException = "exception" // Only callers who are exempt from a stop or on an allowlist get it.
)

// ExposedVersion is a faulty version that callers can get. A version is faulty once it has failed an eval.
type ExposedVersion struct {
	Model    string  `json:"model"`
	Version  string  `json:"version,omitempty"` // missing if you may not read the eval's file
	Reason   string  `json:"reason"`            // why it is faulty, such as "failed eval ev-1"
	Route    string  `json:"route" enum:"default,pin,fallback,name,provider,exception"`
	Says     string  `json:"says"`             // which version callers can get, and how
	Action   *Action `json:"action,omitempty"` // the stop that ends this, or first the reopening of a marked incident
	Eval     string  `json:"eval"`
	Incident string  `json:"incident"`
}
