package config

import (
	"path"
	"strings"

	"andon/internal/lib/durable"
)

// Placement says where a control plane keeps a file when its store is a database.
type Placement uint8

// The placements. A public key or certificate has both, because commands on the same machine read a local copy.
// So have the alert destinations, which are needed while the database is down.
const (
	Shared Placement = 1 << iota // in the store, because the next leader needs it
	Local                        // in the data folder of each node
)

// PlacementOf returns the placement of a name in the data folder, written with slashes. It returns 0 for a file
// that Andon does not know.
func PlacementOf(name string) Placement {
	top, _, _ := strings.Cut(name, "/")
	if strings.HasPrefix(path.Base(name), ".") && strings.HasSuffix(name, durable.Suffix) {
		return Local
	}
	switch top {
	case "ca.crt", "ledger.pub", "ledger.key.pub", "alert-destinations.json":
		return Shared | Local
	case "ca", "ca.next", "ca.seed", "ledger.key", "order.key", "keys", "pseudonyms.key", "fingerprints.key", "campaigns", "status-page.key", "peer.key", "peers", "model-versions.json", "last-catalog.json", "seen-scopes.json",
		"correction-hits.json", "clickhouse-server.json", "reviewed-sessions", "background-jobs.jsonl",
		"people.json", "alerts.json", "alert-health.json", "open-alerts", "agent-sessions.jsonl", "limit-counts.jsonl", "lists", "attachments", "evidence", "signals", "notices", "blocked-prompts":
		return Shared
	case "cache", "gateway", "status-page", "running.json", "order.anchor", "operator.token", "readmit", "place", "restored",
		"node.json", "checkpoint", "migrated", "handover", "dev.json", "emergency.key", "last-backup", ".gitignore":
		return Local
	}
	switch {
	case strings.HasPrefix(top, "people.json.damaged-"):
		return Shared
	case strings.HasPrefix(top, "usage.db"): // A database has this as a table.
		return Local
	case strings.HasPrefix(top, "ledger.db"), strings.HasPrefix(top, "readmitted-"): // The ledger has a store of its own.
		return Local
	}
	return 0
}
