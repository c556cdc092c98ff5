package peers

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"net/http"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/advisory"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/ops"
	"andon/signaltype"
)

// maxUploads bounds the memory that requests to the inbox can take, in envelopes.
const maxUploads = 64

func (c *Service) receiveRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ImportPeerBundle, c.importPeerBundle),
		core.HandleBody(ops.ApplyPeerBundle, c.applyPeerBundle),
	}
}

// ServeInbox takes an envelope from the public listener. Its responses reveal no ID and no internal error.
func (c *Service) ServeInbox(w http.ResponseWriter, r *http.Request) {
	problem := api.NewProblem("unavailable", "The inbox cannot store the bundle now. Try again later.")
	problem.Status = http.StatusTooManyRequests
	select {
	case c.uploads <- struct{}{}:
		defer func() { <-c.uploads }()
		_, _, err := c.receiveEnvelope(r.Context(), "", r.Body)
		if err == nil {
			w.WriteHeader(http.StatusNoContent)
			return
		}
		if refusal := api.AsProblem(err); refusal.Status < http.StatusInternalServerError {
			problem = refusal
		} else {
			c.logFault("cannot store a bundle from a peer", err)
		}
	default:
	}
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(problem.Status)
	w.Write(core.Body(problem))
}

func (c *Service) importPeerBundle(cl *core.Call) (api.PeerBundle, error) {
	id, isNew, err := c.receiveEnvelope(cl.R.Context(), cl.Op.ID, cl.R.Body)
	if err != nil {
		return api.PeerBundle{}, err
	}
	if !isNew {
		cl.Status = http.StatusOK
	}
	return c.readBundle(cl, id)
}

// receiveEnvelope verifies and stores a bundle. importer is the operator who has brought it as a file, if any.
func (c *Service) receiveEnvelope(ctx context.Context, importer string, body io.Reader) (id string, isNew bool, err error) {
	c.Priority.Yield(ctx)
	data, err := io.ReadAll(io.LimitReader(body, advisory.MaxEnvelope+1))
	if err != nil {
		p := api.NewProblem("invalid_json", "The bundle was incomplete or timed out. Send it again.")
		p.Status = http.StatusRequestTimeout
		return "", false, p
	}
	c.receiving.Lock()
	defer c.receiving.Unlock()
	c.Priority.Yield(ctx)
	peer, a, err := advisory.Open(data, c.listPlannedPeers(), c.Cfg.Now())
	if err != nil {
		return "", false, err
	}
	h := advisory.Header{Version: a.Version, Peer: peer, Title: a.Title, TLP: a.TLP, Expires: a.Expires}
	var known advisory.Header
	c.View(func(s *state.State) {
		if b := s.Bundles.FindReceived(peer, a.Report); b != nil {
			known = b.Header
		}
	})
	switch h.ID = known.ID; {
	case known.ID == "" && !h.Revoked && h.HasExpired(c.Cfg.Now()):
		return "", false, api.BadField("payload", "The bundle expired at "+h.Expires.Format(time.RFC3339)+". Ask the sender for a new one.")
	case known.ID == "":
	case !h.Replaces(known.Version):
		return known.ID, false, nil
	case h.Revoked:
		h.Title, h.TLP = known.Title, known.TLP
	}
	id, err = c.storeReceived(ctx, importer, h, data)
	return id, true, err
}

// storeReceived writes the envelope, and then its header and signal in one transaction.
func (c *Service) storeReceived(ctx context.Context, actor string, h advisory.Header, envelope []byte) (id string, err error) {
	c.Priority.Yield(ctx)
	file, err := c.writeFile(envelope)
	if err != nil {
		return "", err
	}
	signal := newSignal(&h)
	if actor == "" {
		actor = signal.Source
	}
	c.Priority.Yield(ctx)
	_, err = c.inbox.Receive(ctx, actor, []casework.Incoming{{SignalSpec: signal}}, func(s *state.State, _ time.Time, got []casework.Received) ([]core.Draft, error) {
		entry := h
		if entry.ID == "" {
			entry.ID = s.Bundles.NextID()
		}
		file.Case = got[0].Case
		id, entry.File = entry.ID, file.File
		return []core.Draft{file.draftEntry(), {Kind: advisory.TypeReceived, Body: entry}}, got[0].Err
	})
	return id, err
}

// newSignal returns the signal of a version. The peer chooses neither its severity nor its subject.
func newSignal(h *advisory.Header) incident.SignalSpec {
	source := "peer:" + h.Peer
	signal := incident.SignalSpec{Type: signaltype.PeerAdvisory, Source: source, Title: h.Title, Severity: incident.Sev3, Group: source + " " + h.Report,
		Text:    "Peer " + h.Peer + " sent a warning. Nothing is restricted unless you apply its advice.",
		Marking: &incident.Marking{TLP: incident.TLP(h.TLP)}, Data: core.Body(map[string]any{"bundle": h.Report, "revoked": h.Revoked})}
	if h.Revoked {
		signal.Title = advisory.ShortenTitle(h.Peer + " revoked its warning: " + h.Title)
		signal.Text = "Corrections that follow the bundle's advice stay active until you lift them."
	} else if h.ID != "" {
		signal.Title = advisory.ShortenTitle(h.Peer + " updated its warning: " + h.Title)
	}
	return signal
}

// applyPeerBundle hands the advice to the route for corrections, so that all of its rules apply.
func (c *Service) applyPeerBundle(cl *core.Call, in api.PeerApplication) (api.Correction, error) {
	b, err := c.copyBundle(cl.Op, cl.R.PathValue("id"))
	if err != nil {
		return api.Correction{}, err
	}
	if err := checkApplicable(&b, cmp.Or(in.Version, b.Entry), c.Cfg.Now()); err != nil {
		return api.Correction{}, err
	}
	contents, err := c.readContents(cl.R.Context(), &b)
	if err != nil {
		return api.Correction{}, explainErased(err)
	}
	if contents.Advice == nil {
		return api.Correction{}, api.NewProblem("out_of_order", "Bundle "+b.ID+" advises no correction. To look for its indicators, create a filter: andon filter --help")
	}
	wanted := api.NewCorrection{Kind: contents.Advice.Kind, Params: contents.Advice.Params, Scope: in.Scope, Mode: in.Mode, Reason: in.Reason}
	c.View(func(s *state.State) {
		book := s.Book()
		if about := book.Root(book.Case(b.Case).Incident); about != nil && about.Status != incident.StatusClosed {
			wanted.Incident = about.ID
		}
	})
	cl.R.Body = io.NopCloser(bytes.NewReader(core.Body(wanted)))
	return c.correct.ApplyRequested(cl, func(s *state.State, correction string) (core.Draft, error) {
		applied := core.Draft{Kind: advisory.TypeApplied, Body: advisory.Change{ID: b.ID, Correction: correction}}
		return applied, checkApplicable(s.Bundles.Get(b.ID), b.Entry, c.Cfg.Now())
	})
}

func checkApplicable(b *advisory.Bundle, version uint64, now time.Time) error {
	const instead = " If you still want the restriction, create the correction yourself."
	switch {
	case b.IsSent():
		return api.NewProblem("out_of_order", "Bundle "+b.ID+" is one that you sent. You can apply only the advice of a received bundle.")
	case b.Revoked:
		return api.NewProblem("out_of_order", "Peer "+b.Peer+" has revoked bundle "+b.ID+"."+instead)
	case b.Entry != version:
		return api.NewProblem("changed_since", "Peer "+b.Peer+" has replaced bundle "+b.ID+" since you read it. Read the new advice before you apply it.")
	case b.HasExpired(now):
		return api.NewProblem("out_of_order", "Bundle "+b.ID+" has expired."+instead)
	}
	return nil
}
