package releases

import "time"

// A recording is a ZIP archive of an installation that a release has written. It has these files, besides the
// configuration and the data folders.
const (
	RecordingFile = "recording.json" // a Recording
	DumpFile      = "database.sql"   // only if the control plane used PostgreSQL
)

// Recording describes a recorded installation.
type Recording struct {
	At        time.Time         `json:"at"`        // when the last program had ended
	Variables map[string]string `json:"variables"` // the addresses, secrets and IDs that a test needs
}
