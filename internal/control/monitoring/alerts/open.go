package alerts

import (
	"errors"
	"reflect"
	"slices"
	"time"

	"andon/internal/lib/blob"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/store"
)

// maxOpenAlerts is how many open alerts are remembered for one destination. Some alerts never end.
const maxOpenAlerts = 2000

// openAlerts are the alerts that a chat or a pager has accepted, and whose end it has not. They are stored before the
// destination's cursor moves, so that the next leader can end them. Only the destination's goroutine uses them.
type openAlerts struct {
	Keys       []string `json:"keys"`                // oldest first
	Incomplete bool     `json:"incomplete,omitzero"` // some were forgotten, so any alert may be open

	Problems map[string]toldProblem `json:"problems,omitempty"` // cases, incidents, and all that a pager has open; Keys lacks them
	Returns  map[string]toldReturn  `json:"returns,omitempty"`  // by upstream

	Unconfirmed map[string]string `json:"unconfirmed,omitempty"` // by key: the case or incident of a trigger that may have arrived

	Address  string `json:"address,omitempty"` // the destination's digest; "" in a file of release 0.5
	IsBehind bool   `json:"behind,omitzero"`   // the destination may have missed alerts that are still open

	hasChanged bool // since it was stored
}

func nameStateFile(destination, suffix string) string {
	return "open-alerts/" + blob.Digest([]byte(destination))[:16] + suffix + ".json"
}

// loadOpenAlerts reads what a destination has been told. One that is new, or has a new address, knows nothing.
func (c *Service) loadOpenAlerts(e *destination, isNew bool) {
	e.open = &openAlerts{}
	e.refusedChecks = map[string]time.Time{}
	if !e.followsProblems() {
		return
	}
	err := store.ReadJSON(c.Cfg.Store, nameStateFile(e.Name, ""), e.open)
	switch {
	case err != nil && !errors.Is(err, store.ErrNotFound):
		e.open = &openAlerts{Incomplete: true, IsBehind: true}
	case e.open.Address != "" && e.open.Address != e.digest:
		c.discardStateFiles(e.Name)
		e.open = &openAlerts{IsBehind: true}
	case e.open.Address == "" && (!isNew || err == nil):
		return // See adoptReleasedAlerts.
	}
	if isNew || e.open.IsBehind {
		e.fallBehind()
	}
	e.open.hasChanged = e.open.hasChanged || e.open.Address != e.digest
	e.open.Address = e.digest
	c.saveOpenAlerts(e)
}

// adoptReleasedAlerts takes over from earlier releases, once the control plane is running.
func (c *Service) adoptReleasedAlerts(e *destination) {
	if !e.followsProblems() {
		return
	}
	c.View(e.adoptIncidents)
	if e.open.Address == "" {
		c.adoptCaseAlerts(e)
		e.open.Address = e.digest
		e.open.hasChanged = true
	}
}

// has reports whether the destination has accepted an alert, and not its end.
func (o *openAlerts) has(key string) bool {
	told := o.Problems[key]
	return told.isLive() || slices.Contains(o.Keys, key)
}

// countPages returns how many pages a pager has open.
func (o *openAlerts) countPages() int {
	keys := slices.Clone(o.Keys)
	for _, told := range o.Problems {
		keys = append(keys, told.Keys...)
	}
	return len(slicesx.SortUnique(keys))
}

// recordProblem notes what a destination knows of a problem. The zero value forgets the problem.
func (o *openAlerts) recordProblem(id string, told toldProblem) {
	if reflect.DeepEqual(o.Problems[id], told) {
		return
	}
	o.hasChanged = true
	if told.State == "" {
		delete(o.Problems, id)
		return
	}
	if o.Problems == nil {
		o.Problems = map[string]toldProblem{}
	}
	o.Problems[id] = told
}

// recordReturn notes what a chat knows of an upstream's return.
func (o *openAlerts) recordReturn(upstream string, told toldReturn) {
	if o.Returns == nil {
		o.Returns = map[string]toldReturn{}
	}
	o.Returns[upstream] = told
	o.hasChanged = true
}

func (o *openAlerts) mayHave(key string) bool { return o.Incomplete || o.has(key) }

// recordOpen notes that an alert has begun or ended.
func (e *destination) recordOpen(q *queued) {
	if !e.followsProblems() {
		return
	}
	o := e.open
	o.hasChanged = true
	e.sweptAt = time.Time{} // The problem may need a further message.
	data := &q.what.Data
	o.Keys = slices.DeleteFunc(o.Keys, func(key string) bool { return key == data.Key })
	switch {
	case q.problemID != "":
		o.recordProblem(q.problemID, q.told)
		for _, key := range slices.Concat(q.keys, q.told.Keys) {
			delete(o.Unconfirmed, key)
		}
	case !q.backAt.IsZero():
		o.recordReturn(q.checked.Provider, toldReturn{BackAt: q.backAt})
	case !q.isAboutProblem() && !data.Over && (q.canEnd || data.Correction != ""):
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

// saveOpenAlerts stores what a destination has heard, for the next leader.
func (c *Service) saveOpenAlerts(e *destination) {
	hasUnsentSummary := len(e.queue) > 0 && e.queue[0].summary != nil // A crash must not lose what it stands for.
	if !e.open.hasChanged || hasUnsentSummary {
		return
	}
	err := store.WriteJSON(c.Cfg.Store, nameStateFile(e.Name, ""), e.open)
	e.open.hasChanged = err != nil
	if err != nil && c.Complaints.First("open alerts "+e.Name) {
		c.Log.Error("cannot save which alerts are open, so some may not be resolved after a restart", "endpoint", e.Name, "error", err)
	}
}
