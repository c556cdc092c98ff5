package api

// The roles of a control plane.
const (
	NodeLeader  = "leader"
	NodeStandby = "standby"
)

// Cluster lists the control planes of an installation.
type Cluster struct {
	Term    uint64        `json:"term"`              // increases with each election of a leader; 0 with SQLite
	Nodes   []ClusterNode `json:"nodes"`             // the running control planes, by name
	Warning string        `json:"warning,omitempty"` // set if the store is PostgreSQL and no standby can take over, or a standby has other actuators
}

// ClusterNode is one control plane.
type ClusterNode struct {
	Name       string `json:"name"`
	Role       string `json:"role"`        // leader or standby
	Address    string `json:"address"`     // the URL at which other control planes reach it
	Version    string `json:"version"`     // of Andon
	LedgerSize uint64 `json:"ledger_size"` // the number of audit log entries that it has applied
}
