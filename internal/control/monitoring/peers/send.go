package peers

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json/jsontext"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/advisory"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/redact"
	"andon/internal/lib/stix"
	"andon/internal/ops"
	"andon/plan"
)

const (
	defaultLifetime = 30 * 24 * time.Hour
	maxLifetime     = 366 * 24 * time.Hour
)

// sending is the payload of an approval request.
type sending struct {
	Header advisory.Header `json:"header"`
	To     plan.Peer       `json:"to"`
}

// outgoing is the file of a sent bundle. It is signed only when it leaves.
type outgoing struct {
	Contents advisory.Contents `json:"contents"`
	Applied  redact.Set        `json:"applied"` // the redactions that Contents already has
}

func (c *Service) sendRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.SendPeerBundle, c.sendPeerBundle),
		core.HandleBody(ops.RevokePeerBundle, c.revokePeerBundle),
	}
}

func (c *Service) sendPeerBundle(cl *core.Call, in api.NewPeerBundle) (api.PeerBundle, error) {
	request, out, err := c.collectBundle(cl.Op, in)
	if err != nil {
		return api.PeerBundle{}, err
	}
	if err := out.Contents.Check(); err != nil {
		return api.PeerBundle{}, err
	}
	h := &request.Header
	out.Contents = out.Contents.Redact(out.Applied)
	if in.Advise != "" && out.Contents.Advice == nil {
		return api.PeerBundle{}, api.BadField("advise", "The incident's redactions leave no valid advice from "+in.Advise+". Send the bundle without it.")
	}
	if err := c.checkSize(advisory.Advisory{Version: h.Version, Contents: out.Contents}); err != nil {
		return api.PeerBundle{}, err
	}
	file, err := c.writeFile(core.Body(out))
	if err != nil {
		return api.PeerBundle{}, err
	}
	file.Incident = h.Incident
	h.File = file.File
	h.Title = advisory.ShortenTitle(out.Contents.Title)
	id := ""
	err = c.Act(cl.R.Context(), cl.Op, func(s *state.State) (core.Wanted, error) {
		id = s.Bundles.NextID()
		return core.Wanted{
			Question:    core.AskToDisclose(s, h.Incident),
			Do:          advisory.Act,
			Subject:     h.Incident,
			What:        request,
			Reason:      h.Title,
			Says:        describeSending(h),
			Before:      []core.Draft{file.draftEntry()},
			Independent: func(jsontext.Value) bool { return true },
		}, nil
	})
	if err != nil {
		return api.PeerBundle{}, err
	}
	return c.readBundle(cl, id)
}

func describeSending(h *advisory.Header) string {
	text := fmt.Sprintf("send a warning about %s to peer %s (TLP:%s)", h.Incident, h.Peer, h.TLP)
	if h.FromRed {
		text += ", although the incident is TLP:RED"
	}
	return text
}

// collectBundle reads what a new bundle needs from the state. The contents are not redacted yet.
func (c *Service) collectBundle(op *state.Operator, in api.NewPeerBundle) (request sending, out outgoing, err error) {
	c.View(func(s *state.State) {
		request, out, err = c.buildBundle(s, op, in)
	})
	return request, out, err
}

func (c *Service) buildBundle(s *state.State, op *state.Operator, in api.NewPeerBundle) (request sending, out outgoing, err error) {
	now := c.Cfg.Now().UTC().Truncate(time.Millisecond)
	peer, lifetime := core.Planned(s).Peer(in.To), cmp.Or(time.Duration(in.For), defaultLifetime)
	switch {
	case peer == nil:
		return request, out, api.BadField("to", fmt.Sprintf("The active plan has no peer named %q. Add it under peers, or choose one from this list: andon peers", api.Short(in.To)))
	case in.Incident == "":
		return request, out, api.BadField("incident", "Name the incident that the bundle is about, so that its redactions apply.")
	case lifetime < time.Second || lifetime > maxLifetime:
		return request, out, api.BadField("for", "A bundle must expire after 1s to 366d.")
	}
	about, err := correct.Seen(s, op, in.Incident)
	if err != nil {
		return request, out, err
	}
	fromRed := isRed(s, about.ID)
	if obstacle := findObstacle(s, about.ID, fromRed); obstacle != "" {
		return request, out, api.BadField("incident", obstacle)
	}
	if fromRed && in.TLP == "" {
		return request, out, api.BadField("tlp", "Incident "+about.ID+" is marked TLP:RED, which a bundle cannot be. "+
			"Give the bundle its own label, and the incident keeps its marking.", advisory.Labels...)
	}
	if _, err := core.Require(s, op, core.AskToDisclose(s, about.ID)); err != nil {
		return request, out, err
	}
	tlp := cmp.Or(strings.TrimPrefix(strings.ToUpper(in.TLP), "TLP:"), string(about.Marking.Label()))
	out = outgoing{advisory.Contents{Title: in.Title, Text: in.Text, Indicators: in.Indicators, TLP: tlp, Expires: now.Add(lifetime)}, s.Book().Redactions(about.ID).For(peer.Name)}
	request = sending{To: *peer, Header: advisory.Header{Peer: peer.Name, TLP: tlp, FromRed: fromRed, Expires: out.Contents.Expires, File: advisory.File{Incident: about.ID},
		Version: advisory.Version{Report: stix.NewID("report", rand.Text()), Created: now, Modified: now}}}
	if in.Advise != "" {
		err = out.addAdvice(s, op, in.Advise, &request.Header)
	}
	return request, out, err
}

// addAdvice copies a correction. If that belongs to another incident, its marking and redactions count too.
func (out *outgoing) addAdvice(s *state.State, op *state.Operator, id string, h *advisory.Header) error {
	advised := s.Correction(id)
	if advised == nil || s.HiddenFrom(op, id) {
		return api.BadField("advise", fmt.Sprintf("There is no correction %q whose details you can see. Choose one from this list: andon corrections", api.Short(id)))
	}
	if other := s.Book().Root(s.Book().IncidentOf(id)); other != nil && other != s.Book().Root(h.Incident) {
		if s.RestrictedIncidents(id) != nil || findObstacle(s, other.ID, false) != "" {
			return api.BadField("advise", "Correction "+id+" cannot be advised, because it belongs to another incident that is need-to-know, TLP:RED or an exercise.")
		}
		out.Applied = append(out.Applied, s.Book().Redactions(other.ID).For(h.Peer)...)
	}
	out.Contents.Advice = &api.PeerAdvice{Kind: advised.Kind, Params: advised.Params}
	return nil
}

// findObstacle returns why peers must not be told about an incident, or "". allowsRed is true for a bundle that got its
// own label while the incident was TLP:RED.
func findObstacle(s *state.State, id string, allowsRed bool) string {
	if s.Book().Incident(id).Kind == incident.Exercise || s.Book().Root(id).Kind == incident.Exercise {
		return "Incident " + id + " is an exercise, and peers are warned only about real incidents."
	}
	if isRed(s, id) && !allowsRed {
		return "Incident " + id + " was marked TLP:RED after this bundle was requested. To warn the peer anyway, send a new bundle with its own label."
	}
	return ""
}

// isRed reports whether an incident, or the one that it was merged into, is TLP:RED.
func isRed(s *state.State, id string) bool {
	return s.Book().Incident(id).Marking.Label() == "RED" || s.Book().Root(id).Marking.Label() == "RED"
}

func (c *Service) checkSize(a advisory.Advisory) error {
	envelope, err := c.signAdvisory(&a)
	if len(envelope) > advisory.MaxEnvelope {
		return api.BadField("indicators", fmt.Sprintf("The signed bundle would have %d bytes, but an inbox accepts at most 1 MiB. Send fewer indicators or advise a smaller filter.", len(envelope)))
	}
	return err
}

func (c *Service) signAdvisory(a *advisory.Advisory) ([]byte, error) {
	st, err := c.openStorage()
	if err != nil {
		return nil, err
	}
	return a.Sign(st.key)
}

// draftSending releases a bundle, unless something has changed that its approvers relied on.
func draftSending(s *state.State, _ *state.Operator, request sending, now time.Time) ([]core.Draft, error) {
	h := request.Header
	obstacle := findObstacle(s, h.Incident, h.FromRed)
	if peer := core.Planned(s).Peer(h.Peer); peer == nil || *peer != request.To {
		obstacle = "The plan's entry for peer " + h.Peer + " has changed since the request. Send the bundle again."
	} else if h.HasExpired(now) {
		obstacle = "The bundle expired before it was approved. Send it again."
	}
	if obstacle != "" {
		return nil, api.NewProblem("changed_since", obstacle)
	}
	h.ID, h.Delivery = s.Bundles.NextID(), chooseDelivery(s, h.Peer)
	return []core.Draft{{Kind: advisory.TypeSent, Body: h}}, nil
}

func chooseDelivery(s *state.State, name string) string {
	if peer := core.Planned(s).Peer(name); peer != nil && peer.URL != "" {
		return advisory.Pending
	}
	return advisory.AsFile
}

// readOutgoing returns the contents of a sent bundle, with the redactions that were added since it was written.
func (c *Service) readOutgoing(ctx context.Context, h *advisory.Header) (advisory.Contents, error) {
	data, err := c.readFile(ctx, h.File)
	if err != nil {
		return advisory.Contents{}, err
	}
	out, err := api.Read[outgoing](data)
	current := core.Read(c.Core, func(s *state.State) redact.Set {
		return s.Book().Redactions(h.Incident).For(h.Peer)
	})
	return out.Contents.Redact(slices.DeleteFunc(current, func(r redact.Rule) bool {
		return slices.ContainsFunc(out.Applied, func(done redact.Rule) bool {
			return r.Text == done.Text && r.Field == done.Field && reflect.DeepEqual(r.Digest, done.Digest)
		})
	})), err
}

// buildEnvelope returns the latest version of a bundle. A revocation repeats none of the texts, because the peer may
// never have got them, and they may be the reason for it.
func (c *Service) buildEnvelope(ctx context.Context, h *advisory.Header) (envelope []byte, err error) {
	if !h.IsSent() {
		return c.readFile(ctx, h.File)
	}
	contents := advisory.Contents{Title: "Revoked bundle", TLP: h.TLP, Expires: h.Expires}
	if !h.Revoked {
		if contents, err = c.readOutgoing(ctx, h); err != nil {
			return nil, err
		}
	}
	return c.signAdvisory(&advisory.Advisory{Version: h.Version, Contents: contents})
}

func (c *Service) revokePeerBundle(cl *core.Call, in api.PeerRevocation) (api.PeerBundle, error) {
	if err := api.ReasonGiven(in.Reason); err != nil {
		return api.PeerBundle{}, err
	}
	id := cl.R.PathValue("id")
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		b, err := findBundle(s, cl.Op, id)
		switch {
		case err != nil:
			return nil, err
		case !b.IsSent():
			return nil, api.NewProblem("out_of_order", "Only its sender can revoke bundle "+id+". To decline its advice, close case "+b.Case+".")
		case b.Revoked && b.Delivery != advisory.Failed: // Revoking again retries a failed delivery.
			return nil, nil
		}
		change := advisory.Change{ID: id, Incident: b.Incident, Reason: in.Reason, Delivery: chooseDelivery(s, b.Peer)}
		return []core.Draft{{Kind: advisory.TypeRevoked, Body: change}}, nil
	})
	if err != nil {
		return api.PeerBundle{}, err
	}
	return c.readBundle(cl, id)
}
