package order

// MaxNodes limits the control planes in Lease.Nodes.
const MaxNodes = 16

// Node holds the addresses of one control plane, which is the leader or a standby.
type Node struct {
	API string `json:"api,omitempty"` // base URL of its HTTP API
	Bus string `json:"bus,omitempty"` // URL of its embedded bus; "" with an external bus
}
