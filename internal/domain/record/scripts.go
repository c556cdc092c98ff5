package record

import (
	"runtime"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/wire/hook"
	"andon/order"
)

// ScriptSearch looks for recent requests that offered correction.ScriptTool in sessions that have sent no hooks.
type ScriptSearch struct {
	// Hooked has the hashes of the sessions for which this gateway has recorded a check from Codex, the newest first.
	Hooked []uint64

	recorder *Recorder
	unhooked []scriptRequest
}

// scriptRequest stands for the requests of a session that have the same profile.
type scriptRequest struct {
	profile  *profile
	row      *row
	sessions []string // its own, then its ancestors
}

// SearchScripts reads the records once. hookedElsewhere is the Hooked of other gateways. addAncestors appends the
// sessions that have started a session, because a subagent has the hooks of its parent.
func (r *Recorder) SearchScripts(hookedElsewhere []uint64, addAncestors func(org string, ids []string) []string) *ScriptSearch {
	search := &ScriptSearch{recorder: r}
	if r == nil {
		return search
	}
	segments := r.view()
	isHooked := search.collectHooked(segments)
	for _, hash := range hookedElsewhere {
		isHooked[hash] = true
	}
	offersScripts := func(p *profile) bool {
		return p.hook == "" && p.req.Org != order.EvalOrg && slices.Contains(p.req.Tools, correction.ScriptTool)
	}
	since := r.cfg.Now().Add(-order.ScriptsRecent).UnixNano()
	visitSessions(segments, since, offersScripts, func(p *profile, x *row, session string) {
		request := scriptRequest{profile: p, row: x}
		if session != "" {
			request.sessions = addAncestors(p.req.Org, []string{session})
		}
		if !slices.ContainsFunc(request.sessions, func(id string) bool { return isHooked[hashSession(p, id)] }) {
			search.unhooked = append(search.unhooked, request)
		}
	})
	return search
}

// collectHooked sets s.Hooked, and returns it as a set. Checks of any age count, because they precede their requests.
func (s *ScriptSearch) collectHooked(segments []segment) map[uint64]bool {
	isHooked := map[uint64]bool{}
	isCheck := func(p *profile) bool { return p.hook == string(hook.Codex) }
	visitSessions(segments, 0, isCheck, func(p *profile, _ *row, session string) {
		for id := range strings.SplitSeq(session, "/") { // A subagent's check names its parent too.
			hash := hashSession(p, id)
			if id != "" && !isHooked[hash] {
				isHooked[hash] = true
				s.Hooked = append(s.Hooked, hash)
			}
		}
	})
	return isHooked
}

func hashSession(p *profile, id string) uint64 { return order.HashName(p.req.Org + "\x00" + id) }

// visitSessions visits the newest row of each combination of a wanted profile, a session and a user. since is in Unix ns.
func visitSessions(segments []segment, since int64, isWanted func(*profile) bool, visit func(p *profile, x *row, session string)) {
	type combination struct {
		profile *profile
		session string
		user    uint64
	}
	visited := map[combination]bool{}
	for _, s := range slices.Backward(segments) {
		wanted := make([]bool, len(s.profiles))
		for i, p := range s.profiles {
			wanted[i] = isWanted(p)
		}
		if !slices.Contains(wanted, true) {
			continue
		}
		runtime.Gosched() // gives way to requests
		for i := len(s.rows) - 1; i >= 0; i-- {
			x := &s.rows[i]
			if !wanted[x.profile] || x.end() < since {
				continue
			}
			key := combination{s.profiles[x.profile], string(s.sessionID(x)), x.first()}
			if !visited[key] {
				visited[key] = true
				visit(key.profile, x, key.session)
			}
		}
	}
}

// HasUnhooked reports whether there is any such request.
func (s *ScriptSearch) HasUnhooked() bool { return len(s.unhooked) > 0 }

// Reaches reports whether one of the requests may be in the scope of a result of Correction.ForScriptTool.
func (s *ScriptSearch) Reaches(c correction.Correction, lists correction.Lists, now correction.Span) (bool, error) {
	p, err := s.recorder.plan(c, lists, now)
	if err != nil {
		return false, err
	}
	w := newWorker(p)
	for i, request := range s.unhooked {
		if i%yield == yield-1 {
			runtime.Gosched() // gives way to requests
		}
		q := w.request(request.profile, request.row)
		q.Sessions = request.sessions
		if w.judgeRequest(q, request.profile, request.row) >= undecided {
			return true, nil
		}
	}
	return false, nil
}
