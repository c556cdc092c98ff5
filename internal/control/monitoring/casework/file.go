package casework

import (
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"syscall"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/blob"
	"andon/internal/lib/store"
	"andon/internal/ops"
)

// maxFiles bounds the total size of attachments, in bytes, since the ledger may be on the
// same disk.
const maxFiles = 64 << 30

func (c *Service) attachmentRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.AttachFile, c.attachFile),
		core.HandleRaw(ops.GetAttachment.Spec, c.getAttachment),
		core.Handle(ops.RemoveAttachment, c.removeAttachment),
	}
}

// OpenFiles opens the store of attachments. Without Config.Store, attachments are
// disabled.
func (c *Service) OpenFiles() (err error) {
	if c.Cfg.Store == nil {
		return nil
	}
	c.Files, err = blob.Open(store.Sub(c.Cfg.Store, "attachments"), blob.Bounds{One: incident.MaxAttachment, All: maxFiles})
	return err
}

// attachFile stores a file. The body has its bytes, Content-Type its media type, and
// the query its name and marking. The file is durable before its ledger entry is written; a
// file that is left over from a failure in between is used if the same content is sent
// again.
func (c *Service) attachFile(cl *core.Call) (api.Incident, error) {
	q := cl.Query()
	if c.Files == nil {
		return api.Incident{}, api.NewProblem("unavailable", "Cannot store the attachment, because the control plane has no folder configured for attachments.")
	}
	x := incident.Attached{Name: q.Get("name"), Text: q.Get("text"), Marking: markingOf(q)}
	id := cl.R.PathValue("id")
	// Check access before reading the body.
	if err := c.checkSeen(cl.Op, id); err != nil {
		return api.Incident{}, err
	}
	content, err := incident.ReadAttachment(cl.R.Body)
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return api.Incident{}, api.BadField("content", "The attachment exceeds the limit of "+strconv.Itoa(incident.MaxAttachment)+" bytes. Compress or split the file.")
	}
	if err != nil {
		return api.Incident{}, IncidentProblem(err)
	}
	x.Media, err = incident.Media(cl.R.Header.Get("Content-Type"), content)
	if err != nil {
		return api.Incident{}, IncidentProblem(err)
	}
	x.Size = int64(len(content))
	x.SHA256 = blob.Digest(content)
	event := func(s *state.State, in *incident.Incident) (incident.Event, error) {
		if err := checkNeed(s, x.Marking); err != nil {
			return nil, err
		}
		return &incident.On[incident.Attached]{Incident: in.ID, Step: x}, nil
	}
	// Check before storing, so that refused files use no disk space.
	err = core.Read(c.Core, func(s *state.State) error {
		in, err := correct.Seen(s, cl.Op, id)
		if err != nil {
			return err
		}
		e, err := event(s, in)
		if err != nil {
			return err
		}
		_, err = Draft(s, cl.Op, e, c.Cfg.Now())
		return err
	})
	if err != nil {
		return api.Incident{}, err
	}
	c.Filing.Lock() // so that the same content is not deleted in between
	defer c.Filing.Unlock()
	if _, err := c.Files.Put(content); err != nil {
		if errors.Is(err, blob.ErrFull) || errors.Is(err, syscall.ENOSPC) {
			c.Log.Error("cannot store an incident's attachment", "incident", id, "error", err)
			return api.Incident{}, api.NewProblem("incident_full", "The file was not attached, because the storage for attachments is full. Free some space on the control plane, then try again.")
		}
		return api.Incident{}, err
	}
	return c.incidentStep(cl, event)
}

// markingOf reads a marking from a query; nil if there is none.
func markingOf(q core.Query) *incident.Marking {
	if !q.Has("tlp") && !q.Has("operators") && !q.Has("teams") && !q.Has("roles") {
		return nil
	}
	m := &incident.Marking{TLP: incident.TLP(q.Get("tlp"))}
	split := func(name string) []string {
		if !q.Has(name) {
			return nil
		}
		return strings.Split(q.Get(name), ",")
	}
	if q.Has("operators") || q.Has("teams") || q.Has("roles") {
		m.Need = &incident.Need{Operators: split("operators"), Teams: split("teams"), Roles: split("roles")}
	}
	return m
}

// seenAttachment returns a file that the operator may see.
func seenAttachment(s *state.State, op *state.Operator, id, attachment string) (*incident.Incident, *incident.Attachment, error) {
	in, err := correct.Seen(s, op, id)
	if err != nil {
		return nil, nil, err
	}
	a := in.Attachment(attachment)
	if a == nil || !in.Reads(s.ReaderOf(op), a.Entry) {
		return nil, nil, api.NewProblem("not_found", "Incident "+id+" has no attachment "+strconv.Quote(api.Short(attachment))+". Check the ID.")
	}
	return in, a, nil
}

// getAttachment returns a file as a download. Its headers keep browsers from displaying or
// running it.
func (c *Service) getAttachment(cl *core.Call) error {
	var a *incident.Attachment
	var err error
	var v incident.Attachment
	c.View(func(s *state.State) {
		_, a, err = seenAttachment(s, cl.Op, cl.R.PathValue("id"), cl.R.PathValue("attachment"))
		if err == nil {
			v = *a
		}
	})
	switch {
	case err != nil:
		return err
	case v.Under != "":
		return api.NewProblem("attachment_gone", "Attachment "+v.ID+" is no longer available, because it was "+v.Under+".")
	case !v.RemovedAt.IsZero():
		return api.NewProblem("attachment_gone", "Attachment "+v.ID+" was deleted at "+v.RemovedAt.Format(time.RFC3339)+" by "+v.RemovedBy+". The incident's timeline shows the reason.")
	case c.Files == nil:
		return api.NewProblem("unavailable", "Cannot read the attachment, because the control plane has no folder configured for attachments.")
	}
	if err := c.AuthorizeDownload(cl, cl.R.PathValue("id"), v.SHA256); err != nil {
		return err
	}
	content, err := c.Files.Get(v.SHA256)
	if blob.IsLost(err) {
		c.Log.Error("cannot read an incident's attachment", "incident", cl.R.PathValue("id"), "attachment", v.ID, "error", err)
		return api.NewProblem("attachment_lost", "The stored file of attachment "+v.ID+" is missing or damaged. Restore the file with SHA-256 "+v.SHA256+" from a backup, or attach it again.")
	}
	if err != nil {
		return err
	}
	h := cl.W.Header()
	h.Set("Content-Type", v.Media)
	if strings.HasPrefix(v.Media, "text/") || v.Media == "message/rfc822" {
		h.Set("Content-Type", v.Media+"; charset=utf-8")
	}
	h.Set("Content-Disposition", "attachment; filename*=UTF-8''"+strings.ReplaceAll(url.QueryEscape(v.Name), "+", "%20"))
	h.Set("Content-Length", strconv.Itoa(len(content)))
	h.Set("Content-Security-Policy", "sandbox; default-src 'none'; frame-ancestors 'none'")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Andon-Sha256", v.SHA256)
	cl.W.Write(content)
	return nil
}

// removeAttachment deletes a file permanently. The ledger keeps that it existed and why it
// was deleted.
func (c *Service) removeAttachment(cl *core.Call) (api.Incident, error) {
	if err := cl.StepUp("delete an attachment"); err != nil {
		return api.Incident{}, err
	}
	q := cl.Query()
	if err := api.ReasonGiven(q.Get("reason")); err != nil {
		return api.Incident{}, err
	}
	confirmed, err := cl.Flag("confirm", "true")
	if err != nil {
		return api.Incident{}, err
	}
	id := cl.R.PathValue("id")
	step := incident.Detached{Attachment: cl.R.PathValue("attachment"), Reason: q.Get("reason")}
	c.Filing.Lock()
	defer c.Filing.Unlock()
	digest, err := core.ReadPair(c.Core, func(s *state.State) (string, error) {
		_, a, err := seenAttachment(s, cl.Op, id, step.Attachment)
		if err != nil {
			return "", err
		}
		return a.SHA256, nil
	})
	if err != nil {
		return api.Incident{}, err
	}
	_, err = c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		in, a, err := seenAttachment(s, cl.Op, id, step.Attachment)
		if err != nil {
			return nil, err
		}
		if err := checkDeletable(s, in, a, confirmed); err != nil {
			return nil, err
		}
		return Draft(s, cl.Op, &incident.On[incident.Detached]{Incident: in.ID, Step: step}, now)
	})
	if err != nil {
		return api.Incident{}, err
	}
	c.DropFile(digest)
	return c.readIncident(cl, id)
}

// checkDeletable refuses to delete an attachment under a legal hold, or the receipt of a filing
// unless the operator has confirmed it.
func checkDeletable(s *state.State, in *incident.Incident, a *incident.Attachment, confirmed bool) error {
	if !a.RemovedAt.IsZero() {
		return nil // The incident reports that.
	}
	hold := s.ActiveLegalHolds().Find(state.Deletable{Class: "incidents", Incident: in.ID})
	if err := state.RefuseUnderHold(hold, "attachment "+a.ID); err != nil {
		return err
	}
	group := s.FilingsOf(in.ID)
	for _, f := range group.Filings {
		if receipt := group.FindReceipt(f); receipt != nil && receipt.Entry == a.Entry && !confirmed {
			p := api.NewProblem("receipt_in_use", "Attachment "+a.ID+" is the receipt that proves that you sent filing "+f.ID+", and a deletion cannot be undone.")
			p.Field = "confirm"
			p.Hint = "To delete it anyway, repeat the command with --yes (API: confirm=true)."
			return p
		}
	}
	return nil
}

// DropFile deletes a file that no incident has any more. The caller holds Filing.
func (c *Service) DropFile(digest string) {
	held := core.Read(c.Core, func(s *state.State) bool {
		return s.Book().Holds(digest)
	})
	if held || c.Files == nil {
		return
	}
	if err := c.Files.Delete(digest, c.Cfg.Now()); err != nil && !errors.Is(err, blob.ErrNotFound) {
		c.Log.Error("cannot remove a deleted file from the disk, and will retry at the next start", "sha256", digest, "error", err)
	}
}

// DropFiles deletes files that were removed by entries but are still on disk after a crash
// or an error.
func (c *Service) DropFiles() {
	if c.Files == nil {
		return
	}
	c.Filing.Lock()
	defer c.Filing.Unlock()
	for _, digest := range core.Read(c.Core, listRemovedFiles) {
		if _, err := c.Files.Stat(digest); err == nil {
			c.DropFile(digest)
		}
	}
}

// listRemovedFiles returns the digests of the attachments that entries have removed.
func listRemovedFiles(s *state.State) []string {
	var digests []string
	for _, in := range s.Book().WithFiles() {
		for _, a := range in.Attachments {
			if !a.RemovedAt.IsZero() {
				digests = append(digests, a.SHA256)
			}
		}
	}
	return digests
}

// Count formats a number of things: "1 file", "2 files".
func Count(n int, one string) string {
	if n == 1 {
		return "1 " + one
	}
	return strconv.Itoa(n) + " " + one + "s"
}

// ReadsConcerns reports whether an operator may handle concerns; see mayHandleConcerns.
func ReadsConcerns(s *state.State, op *state.Operator) bool {
	if op.Roles.Has(authority.Auditor) {
		return true
	}
	for _, o := range s.Operators {
		if o.Active() && o.Roles.Has(authority.Auditor) {
			return false
		}
	}
	return op.Roles.Has(authority.Administrator)
}

// SeesHold reports whether an operator may see a legal hold, which depends on what it
// covers.
func SeesHold(s *state.State, op *state.Operator, h *api.RecordHold) bool {
	if strings.HasPrefix(h.Of, "k-") {
		return ReadsConcerns(s, op)
	}
	in := s.Book().Incident(h.Incident)
	return in == nil || s.Book().Sees(s.ReaderOf(op), in)
}
