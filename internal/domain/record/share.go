package record

import (
	"andon/correction"
)

const (
	noteRefusedFirst   = "requests that were already refused do not count"
	noteShareEstimated = "these figures are an estimate, because a percentage of callers is selected by user name or IP address, and for some recorded requests " +
		"the gateway has only a pseudonym"
	noteStagesEstimated = "these figures are an estimate, because the request history has only pseudonyms, so the preview assigns different users to each stage " +
		"than the restoration does"
)

// shareDraw draws the callers of a share from recorded calls. Rows have pseudonyms, which would draw other users
// than enforcement does, so it uses the names that the recorder still has in memory.
type shareDraw struct {
	policy *correction.Policy // Refuses exactly the callers in the share.
	users  *recentUsers
}

// newShareDraw returns the draw of a correction's share; nil if the correction applies to all callers in its scope.
func (r *Recorder) newShareDraw(c *correction.Correction) (*shareDraw, error) {
	if c.Share <= 0 || c.Share >= 1 {
		return nil, nil
	}
	block := correction.Correction{ID: c.ID, Kind: correction.Access, Params: correction.Params{Mode: "block"},
		Scope: correction.Scope{All: true}, Share: c.Share}
	policy, err := compile(nil, block)
	return &shareDraw{policy, r.copyRecentUsers()}, err
}

// isInShare reports whether the caller of a recorded call is in the previewed correction's share.
func (w *worker) isInShare(q *correction.Request) bool {
	draw := w.p.share
	if draw == nil {
		return true
	}
	caller, isExact := correction.Request{Key: q.Key, Org: q.Org, IP: q.IP}, q.Key != "" || q.Org != "" || !q.IP.IsValid()
	if len(q.Users) > 0 {
		var name string
		if name, isExact = draw.users.findName(parse(q.Users[0])); !isExact {
			name = q.Users[0]
		}
		caller.Users = []string{name}
	}
	w.guessedShare = w.guessedShare || !isExact
	draw.policy.Decide(&caller, w.p.now, &w.verdict)
	return !w.verdict.Allowed()
}
