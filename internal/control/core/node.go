package core

// Node is one of the control planes that share a database.
type Node struct {
	Name       string
	Leader     bool
	Address    string // the URL of its API
	Bus        string // the URL of its embedded bus, as gateways dial it; "": it has none
	Version    string
	LedgerSize uint64 // how many entries it has folded
}
