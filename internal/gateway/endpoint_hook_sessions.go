package gateway

import (
	"cmp"
	"hash/maphash"
	"slices"
	"strings"
	"sync/atomic"

	"andon/correction"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/refusal"
	"andon/internal/gateway/settings"
	"andon/internal/wire"
	"andon/internal/wire/hook"
)

// lastModels remembers which model each session has used last, for the checks that name none. It is a fixed table
// without locks. A session is forgotten if another one gets its slot, and its model is then unknown.
type lastModels [1 << 15]atomic.Pointer[lastModel]

type lastModel struct {
	session uint64
	name    string // as the agent has named it
}

// findLastModel returns the name of the last model of an organization's session, or "".
func (s *sessions) findLastModel(org, id string) string {
	slot, session := s.findModelSlot(org, id)
	if last := slot.Load(); last != nil && last.session == session {
		return last.name
	}
	return ""
}

func (s *sessions) setLastModel(org, id, name string) {
	if id == "" || name == "" || len(name) > hook.MaxName || s.findLastModel(org, id) == name {
		return
	}
	slot, session := s.findModelSlot(org, id)
	slot.Store(&lastModel{session: session, name: strings.Clone(name)})
}

func (s *sessions) findModelSlot(org, id string) (slot *atomic.Pointer[lastModel], session uint64) {
	session = maphash.Comparable(s.seed, [2]string{org, id})
	return &s.models[session%uint64(len(s.models))], session
}

// noteCheckModel remembers the model that a check names.
func (g *Gateway) noteCheckModel(check *hookCheck) {
	if check.caller != nil && check.probe == nil && check.unreadable == nil {
		g.sessions.setLastModel(check.caller.Org, check.name.FindSession(&check.Check), check.Model)
	}
}

// noteRequestModel remembers the model of a request to the proxy for its session's checks. Agents also ask small
// models for titles and summaries, without tools, and such a request does not replace a known model.
func (se *sessionStage) noteRequestModel(c *call) {
	x := se.x
	if !x.g.cfg.Hooks.Agents || se.own == "" || x.probe != nil || x.rt.Op != wire.OpGenerate {
		return
	}
	if c.offersTools() || x.g.sessions.findLastModel(c.req.Org, se.own) == "" {
		x.g.sessions.setLastModel(c.req.Org, se.own, x.env.Model)
	}
}

// findModel returns the model that the check names, or else the last one of its session or of the session that started
// it. The result has no name if the model is unknown.
func (s *hookStage) findModel(c *call) *catalog.Model {
	g, k, check := s.x.g, s.x.catalog, s.check
	g.noteCheckModel(check)
	name := check.Model
	if name == "" && check.probe == nil {
		own := g.sessions.findLastModel(c.req.Org, check.name.FindSession(&check.Check))
		name = cmp.Or(own, g.sessions.findLastModel(c.req.Org, check.Session))
	}
	if name != "" {
		return cmp.Or(k.FindOnAnyAPI(name), k.Resolve(name), k.NewUnconfigured(refusal.Printable(name), nil))
	}
	unknown := k.NewUnconfigured("", nil)
	failsClosed := func(m *catalog.Model) bool {
		return m.OnStale == settings.Refuse || m.OnStale == settings.UseFallback && !s.channel.Precheck
	}
	if slices.ContainsFunc(k.Models, failsClosed) { // It may be any of them.
		unknown.OnStale = settings.Refuse
	}
	return unknown
}

// rememberSession lets the check's session continue under a later stop of level L1.
func (s *hookStage) rememberSession(c *call) {
	if s.check.Session != "" && s.check.probe == nil {
		s.x.g.sessions.add(s.x.sessions.claimHash(c, c.model.Name, s.check.Session))
	}
}

// continuesSession is sessionStage.goesOn for a check.
func (s *hookStage) continuesSession(c *call) bool {
	x := s.x
	wasAllowed := func(model string) bool { return x.g.sessions.known(x.sessions.claimHash(c, model, s.check.Session)) }
	switch {
	case s.check.Session == "":
		return false
	case wasAllowed(c.model.Name):
		return true
	case !wasAllowed(""):
		return false
	}
	// The session has begun while its model was unknown. That counts only against the stops that would have reached it.
	q := c.req
	x.catalog.NewUnconfigured("", nil).Describe(&q)
	q.ModelUnknown = true
	q.Continues = true
	now, _ := x.g.clock.Span()
	var v correction.Verdict
	x.g.current.Load().Policy.Decide(&q, now, &v)
	return v.NoneNew
}

// isModelCall reports whether an agent only asks if it may call a model. Such a check is no step of the session, so
// it is not filtered, paused or transcribed, and recorded only if a correction refuses it or would. s may be nil.
func (s *hookStage) isModelCall() bool { return s != nil && s.check.Event == hook.ModelCall }

// noteUnknownModel tells the control plane that corrections on a model have missed the check.
func (s *hookStage) noteUnknownModel() {
	if s.check.precedesModelCall {
		s.x.g.agent.NotePromptWithoutModel()
	} else {
		s.x.g.agent.NoteCheckWithoutModel()
	}
}
