package alerts

import (
	"errors"
	"slices"

	"andon/api"
	"andon/internal/lib/blob"
	"andon/internal/lib/store"
)

// maxOpenAlerts is how many open alerts are remembered for one destination. Some alerts never end.
const maxOpenAlerts = 2000

// openAlerts are the alerts that a chat or a pager has accepted, and whose end it has not. They are stored before the
// destination's cursor moves, so that the next leader can end them. Only the destination's goroutine uses them.
type openAlerts struct {
	Keys       []string `json:"keys"`                // oldest first
	Incomplete bool     `json:"incomplete,omitzero"` // some were forgotten, so any alert may be open

	Upstreams map[string]*toldUpstream `json:"upstreams,omitempty"`

	files store.Store
	file  string
}

func nameStateFile(destination, suffix string) string {
	return "open-alerts/" + blob.Digest([]byte(destination))[:16] + suffix + ".json"
}

func loadOpenAlerts(files store.Store, destination string) *openAlerts {
	open := &openAlerts{files: files, file: nameStateFile(destination, "")}
	err := store.ReadJSON(files, open.file, open)
	if err != nil && !errors.Is(err, store.ErrNotFound) {
		open.Incomplete = true
	}
	return open
}

func (o *openAlerts) has(key string) bool { return slices.Contains(o.Keys, key) }

func (o *openAlerts) mayHave(key string) bool { return o.Incomplete || o.has(key) }

// recordOpen notes that an alert has begun or ended.
func (e *destination) recordOpen(q *queued) {
	if q.isHandled && e.IsChat() {
		return // A pager stops ringing, but a chat still has to hear how the problem ends.
	}
	o := e.open
	o.recordUpstream(q)
	data := &q.what.Data
	o.Keys = slices.DeleteFunc(o.Keys, func(key string) bool { return key == data.Key })
	if !data.Over && (q.canEnd || data.Correction != "") {
		o.Keys = append(o.Keys, data.Key)
	}
	if len(o.Keys) > maxOpenAlerts {
		o.Keys = o.Keys[1:]
		o.Incomplete = true
	}
}

// discardStateFiles removes the files of a destination that no longer exists.
func (c *Service) discardStateFiles(destination string) {
	if c.Cfg.Store == nil {
		return
	}
	for _, suffix := range []string{"", boardSuffix} {
		_ = c.Cfg.Store.Remove(nameStateFile(destination, suffix)) // A file that stays only causes some needless messages under the same name.
	}
}

// rememberAccepted stores which alerts are open after the destination has accepted q.
func (c *Service) rememberAccepted(e *destination, q *queued) {
	if e.Kind == api.AlertWebhook {
		return
	}
	e.recordOpen(q)
	c.saveOpenAlerts(e)
}

// saveOpenAlerts stores what a destination has heard, for the next leader.
func (c *Service) saveOpenAlerts(e *destination) {
	err := store.WriteJSON(e.open.files, e.open.file, e.open)
	if err != nil && c.Complaints.First("open alerts "+e.Name) {
		c.Log.Error("cannot save which alerts are open, so some may not be resolved after a restart", "endpoint", e.Name, "error", err)
	}
}
