package reconcile

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"andon/api"
	"andon/authority"
	"andon/control/core"
	"andon/control/entry"
	"andon/control/operators"
	"andon/control/state"
	"andon/custody"
	"andon/ledger"
	"andon/order"
)

// revocation is a ledger entry that has ended some access to the control plane, without its
// reason. Revocations are stored outside of the data folder, in the format of erasures, so that
// restoring an older backup does not give that access back. Gateways do not get them.
type revocation struct {
	Type string    `json:"type"`
	Seq  uint64    `json:"seq"`
	At   time.Time `json:"at"`

	ID      string   `json:"id"` // of the operator, token or credential
	Gateway string   `json:"gateway,omitempty"`
	Roles   []string `json:"roles,omitempty"`        // that are left
	Token   string   `json:"token_sha256,omitempty"` // of the new token
}

// revoking lists the types of entries that are revocations.
var revoking = []string{custody.TypeOpRemoved, entry.TypeRoles, entry.TypeEnrolled, entry.TypeReadmitted,
	entry.TypePassword, entry.TypePasswordGone, entry.TypeAPIRevoked, entry.TypeJoinRevoked, entry.TypeCredRevoked}

// OpenRevocations opens the file of revocations. If the ledger comes from a backup, it repeats
// those that the ledger lacks, and ends all sessions.
func (c *Service) OpenRevocations(ctx context.Context) {
	set, _, err := order.OpenErasures(c.Cfg.Revocations, c.orderKeys())
	if err != nil {
		c.revocationsFailed(err)
		return
	}
	if c.revocations = set; c.Cfg.Restored == "" {
		return
	}
	for _, r := range c.lackedRevocations(ctx) {
		entries, err := c.Execute(ctx, core.System, r.repeat)
		if err != nil {
			c.Alarm("access that was ended after the backup was taken works again: end it yourself", "id", r.ID, "entry", r.Type, "error", err)
		} else if len(entries) > 0 {
			c.Log.Warn("access that was ended after the backup was taken is ended again", "id", r.ID, "entry", entries[0].Type)
		}
	}
	if _, err := c.Execute(ctx, core.System, endSessions); err != nil {
		c.Alarm("sessions from before the backup could not be ended", "error", err)
	}
}

// NoteRevocations stores the revocations among new entries.
func (c *Service) NoteRevocations(entries []ledger.Entry) {
	for _, e := range entries {
		if c.revocations == nil || !slices.Contains(revoking, e.Type) {
			continue
		}
		var r revocation
		err := json.Unmarshal(e.Body, &r)
		r.Type, r.Seq, r.At = e.Type, e.Seq, e.At
		var signed jsontext.Value
		if err == nil {
			signed, err = order.Sign(order.Erasure{Type: e.Type, Body: core.Body(r)}, c.Signer())
		}
		if err == nil {
			_, err = c.revocations.Add(c.orderKeys(), signed)
		}
		if err != nil {
			c.revocationsFailed(err)
		}
	}
}

// revocationsFailed only logs: a folder that is read-only apart from the data folder is a valid set-up.
func (c *Service) revocationsFailed(err error) {
	c.Log.Warn("ended access is not recorded outside of the data folder: restoring an older backup would give it back. Set control.erasures to a file in a writable folder", "file", c.Cfg.Revocations, "error", err)
}

// lackedRevocations returns the last revocation of each type and subject, if the ledger lacks it;
// the oldest first.
func (c *Service) lackedRevocations(ctx context.Context) []revocation {
	byTime := func(a, b revocation) int { return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Seq, b.Seq)) }
	last := map[[2]string]revocation{}
	for _, e := range c.revocations.All() {
		r, err := api.Read[revocation](e.Body)
		key := [2]string{r.Type, r.ID}
		if r.Type == entry.TypePasswordGone {
			key[0] = entry.TypePassword
		}
		if err == nil && byTime(r, last[key]) > 0 {
			last[key] = r
		}
	}
	return slices.DeleteFunc(slices.SortedFunc(maps.Values(last), byTime), func(r revocation) (has bool) {
		c.Cfg.Log.Read(ctx, r.Seq, min(r.Seq+1, c.Cfg.Log.Size()), func(e ledger.Entry) error { // one that cannot be read is repeated
			has = e.Type == r.Type && e.At.Equal(r.At)
			return nil
		})
		return has
	})
}

// repeat drafts the revocation again; nothing if the ledger does not have that access. It never
// grants a role, and returns an error rather than leave no administrator.
func (r revocation) repeat(s *state.State, now time.Time) ([]core.Draft, error) {
	reason := "repeated after a restore; first at " + r.At.UTC().Format(time.RFC3339)
	d := core.Draft{Kind: r.Type, Body: entry.RevokedBody{ID: r.ID, Reason: reason}}
	op := s.Operators[r.ID]
	var left authority.Set
	switch r.Type {
	case entry.TypeRoles:
		if left, _ = authority.ParseRoles(r.Roles...); !op.Active() || op.Roles&^left == 0 {
			return nil, nil
		}
		d.Body = entry.RolesBody{ID: r.ID, Roles: (op.Roles & left).Names(), Reason: reason}
	case entry.TypeEnrolled, entry.TypeReadmitted:
		if !op.Active() {
			return nil, nil
		}
		d.Body = entry.EnrolledBody{ID: r.ID, Token: r.Token}
	case entry.TypePassword: // the new one is not in the backup
		d.Kind = entry.TypePasswordGone
	case entry.TypeCredRevoked:
		d.Body = entry.CredRevokedBody{ID: r.ID, Gateway: r.Gateway, Reason: reason}
	}
	e := d.Entry()
	e.Seq, e.At, e.Actor = s.Size, now, core.System
	if _, err := s.Prepare(e, &order.Order{}); err != nil {
		return nil, nil
	}
	if (r.Type == custody.TypeOpRemoved || r.Type == entry.TypeRoles) && !left.Has(authority.Administrator) {
		if err := operators.AdministratorRemains(s, op); err != nil {
			return nil, err
		}
	}
	return []core.Draft{d}, nil
}

// endSessions drafts the end of all sessions: which of them have ended since is not recorded.
func endSessions(s *state.State, _ time.Time) (drafts []core.Draft, _ error) {
	for _, id := range slices.Sorted(maps.Keys(s.People.ByID)) {
		if s.People.ByID[id].Kind == entry.KindSession {
			drafts = append(drafts, core.Draft{Kind: entry.TypeSessionEnded, Body: entry.SessionEndedBody{ID: id, Why: "revoked", Reason: "the ledger was restored from a backup"}})
		}
	}
	return drafts, nil
}
