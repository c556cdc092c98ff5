package order

// MaxServedVersions limits Beat.Served.
const MaxServedVersions = 64

// ServedVersion says which model version a provider has recently named in its responses.
type ServedVersion struct {
	Model     string `json:"model"`
	Upstream  string `json:"upstream"`
	Requested string `json:"requested"` // the name that the gateway sent to the provider
	Version   string `json:"version"`   // the name in the response

	Configured string `json:"configured,omitempty"` // the version that the gateway meant to get
	Stage      string `json:"stage,omitempty"`      // the stage of a restoration that admitted the request
}
