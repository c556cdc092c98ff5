package reconcile

import (
	"context"
	"encoding/json/jsontext"
	"errors"
	"os"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/records/retention"
	"andon/internal/control/state"
	"andon/internal/control/state/disclosure"
	"andon/ledger"
	"andon/order"
)

// OpenErasures reads the file with earlier erasures, and repeats them if the ledger is
// older.
func (c *Service) OpenErasures(ctx context.Context) {
	trouble := func(err error) {
		c.Alarm("cannot record erasures outside the data folder, so restoring an older backup would bring erased data back; set control.erasures to a writable file", "file", c.Cfg.Erasures, "error", err)
	}
	set, others, err := order.OpenErasures(c.Cfg.Erasures, c.orderKeys())
	if err != nil { // start anyway: gateways store erasures as well
		trouble(err)
		set, _, _ = order.OpenErasures("", nil)
	}
	if others > 0 {
		c.Log.Warn("ignored lines in the record of erased data, because they are signed by unknown keys", "file", c.Cfg.Erasures, "lines", others)
	}
	c.retention.Erasures = set
	if err == nil && c.Cfg.Erasures != "" { // an empty file shows that nothing was erased; andon backups restore asks if it is missing
		if f, err := os.OpenFile(c.Cfg.Erasures, os.O_WRONLY|os.O_CREATE, 0o600); err == nil {
			f.Close()
		} else {
			c.Log.Info("cannot create the file that keeps data erased after a backup restore; set control.erasures to a writable file", "file", c.Cfg.Erasures, "error", err)
		}
	}
	c.takeRevocations(ctx, set.All())
	c.shareRevocations(c.storedRevocations()...)
	c.eraseAgain(ctx, set.All())
	c.takeActuatorNotes(ctx)
	erased := core.Read(c.Core, func(s *state.State) []order.Erasure { return slices.Clone(s.Restored.Erased) })
	if err := c.keepErasures(erased...); err != nil {
		trouble(err)
	}
}

// keepErasures signs erasures and stores them outside of the data folder.
func (c *Service) keepErasures(list ...order.Erasure) error {
	if c.retention.Erasures == nil || len(list) == 0 {
		return nil
	}
	var signed []jsontext.Value
	for _, e := range c.retention.Erasures.Lacks(list) {
		one, err := order.Sign(e, c.Signer())
		if err != nil {
			return err
		}
		signed = append(signed, one)
	}
	_, err := c.retention.Erasures.Add(c.orderKeys(), signed...)
	return err
}

// noteErasures stores the erasures among new entries, and the notes about actuators that share their file.
func (c *Service) noteErasures(entries []ledger.Entry) {
	c.noteActuatorCommands(entries)
	var list []order.Erasure
	for _, e := range entries {
		if entry.Erases(e.Type) {
			list = append(list, entry.ErasureOf(e))
		}
	}
	if err := c.keepErasures(list...); err != nil {
		c.Alarm("cannot record an erasure outside the data folder, so restoring an older backup would bring the data back; will retry at the next start", "file", c.Cfg.Erasures, "error", err)
	}
}

// eraseAgain writes entries for erasures that the ledger lacks, and erases their data.
func (c *Service) eraseAgain(ctx context.Context, list []order.Erasure) {
	// Redactions come first, because a later erasure of the whole snapshot names the redacted document.
	redactions, redactionErr := c.retention.RepeatRedactions(ctx, readErasures[entry.RedactedBody](list, entry.TypeEvidenceRedacted))
	users := readErasures[order.ErasedUser](list, disclosure.TypeErased)
	var gone []string
	entries, err := c.Execute(ctx, core.System, func(s *state.State, now time.Time) ([]core.Draft, error) {
		gone = nil
		drafts := draftUserErasures(s, users)
		for _, e := range list {
			again, values := c.lacksErasure(ctx, s, &e, now)
			if again != nil {
				drafts, gone = append(drafts, *again), append(gone, values...)
			}
		}
		return drafts, nil
	})
	if err != nil {
		gone = nil
	}
	if err != nil || redactionErr != nil {
		c.Alarm("the restored backup contains data that was later erased, and erasing it again failed; will retry at the next start", "error", errors.Join(redactionErr, err))
	}
	entries = append(redactions, entries...)
	if len(entries) == 0 {
		return
	}
	// An erasure has no time, so a recent loss counts as its explanation.
	c.noteLoss(ctx, "an erasure is missing from this audit log", c.Cfg.Now().Add(-reportedWithin))
	c.Log.Warn("erased data again that a restored backup had brought back", "entries", len(entries))
	if len(gone) > 0 {
		c.retention.EraseNow(ctx, gone...)
	}
	c.casework.DropFiles()
	c.retention.DropDocuments()
}

// readErasures returns the bodies of the erasures of one type.
func readErasures[Body any](list []order.Erasure, kind string) (bodies []Body) {
	for _, e := range list {
		if e.Type != kind {
			continue
		}
		body, err := api.Read[Body](e.Body)
		if err == nil {
			bodies = append(bodies, body)
		}
	}
	return bodies
}

// draftUserErasures drafts the erasures of end users that the ledger lacks, oldest first. A later erasure of the same
// user covers an earlier one.
func draftUserErasures(s *state.State, users []order.ErasedUser) (drafts []core.Draft) {
	recorded := s.Disclosures.MapErasures()
	byTime := func(a, b order.ErasedUser) int { return a.At.Compare(b.At) }
	for _, e := range slices.SortedFunc(slices.Values(users), byTime) {
		if e.At.After(recorded.FindLast(e.Org, order.ParsePseudonym(e.User))) {
			body := disclosure.Erased{User: e.User, Org: e.Org, Reason: "a restored backup lacked this erasure", FirstAt: e.At}
			drafts = append(drafts, core.Draft{Kind: disclosure.TypeErased, Body: body})
		}
	}
	return drafts
}

// lacksErasure drafts an erasure again, limited to data that the ledger still has. values
// are the commitments among it.
func (c *Service) lacksErasure(ctx context.Context, s *state.State, e *order.Erasure, now time.Time) (again *core.Draft, values []string) {
	left := func(names []string) (out []string) {
		for _, n := range retention.Left(s, names...) {
			if _, err := c.Cfg.Log.Personal(ctx, n); err == nil {
				out = append(out, n)
			}
		}
		return out
	}
	var body any
	switch e.Type {
	case ledger.TypeErased:
		b, err := api.Read[ledger.Erased](e.Body)
		if b.Commitments = left(b.Commitments); err != nil || len(b.Commitments) == 0 {
			return nil, nil
		}
		body, values = b, b.Commitments
	case entry.TypeRetentionErased:
		b, err := api.Read[entry.ErasureBody](e.Body)
		if err != nil {
			return nil, nil
		}
		var items []entry.ErasedItem
		for _, it := range b.Items {
			had := len(it.Commitments) > 0
			if it.Commitments = left(it.Commitments); had && len(it.Commitments) == 0 || !s.Erasable(b.Class, &it) {
				continue
			}
			items, values = append(items, it), append(values, it.Commitments...)
		}
		if b.Items = items; len(items) == 0 {
			return nil, nil
		}
		body = b
	case entry.TypeDetached:
		body = e.Body
	default: // a user, a redaction, a revocation, a note about an actuator, or of a later version
		return nil, nil
	}
	d := core.Draft{Kind: e.Type, Body: body}
	entry := d.Entry()
	entry.Seq, entry.At, entry.Actor = s.Size, now, core.System
	if _, err := s.Prepare(entry, &order.Order{}); err != nil { // its data does not exist or is already erased
		return nil, nil
	}
	return &d, values
}

// CompareErasures answers a gateway with erasures and revocations that it may lack, and adds those that
// this ledger lacks.
func (c *Service) CompareErasures(ctx context.Context, q *order.ErasedSet) (*order.ErasedSet, error) {
	if c.retention.Erasures == nil {
		return nil, errors.New("this control plane keeps no record of erasures outside its data folder")
	}
	c.comparing.Lock() // no gateway is told that the sets are equal before the ledger has what was added
	defer c.comparing.Unlock()
	if len(q.Signed) > 0 {
		fresh, err := c.retention.Erasures.Add(c.orderKeys(), q.Signed...)
		if len(fresh) > 0 {
			c.takeRevocations(ctx, fresh)
			c.eraseAgain(ctx, fresh)
			c.takeActuatorNotes(ctx)
		}
		return &order.ErasedSet{Digest: c.retention.Erasures.Digest()}, err
	}
	a := &order.ErasedSet{Digest: c.retention.Erasures.Digest()}
	if a.Digest != q.Digest {
		a.Signed = c.resignErasures().Signed(nil)
	}
	return a, nil
}

// resignedErasures is an in-memory copy of the erasures, all signed by one key.
type resignedErasures struct {
	keyID string
	set   *order.Erasures
}

// resignErasures returns the erasures signed by the current key, because a gateway that joined after a
// rotation trusts no earlier one. The file keeps the original signatures, which an older backup can verify.
func (c *Service) resignErasures() *order.Erasures {
	stored, key, r := c.retention.Erasures, c.trust.OrderKey(), &c.resigned
	if !slices.ContainsFunc(c.orderKeys(), func(k order.PublicKey) bool { return k.ID() != key.ID() }) {
		return stored
	}
	if r.set == nil || r.keyID != key.ID() {
		r.keyID = key.ID()
		r.set, _, _ = order.OpenErasures("", nil)
	}
	for _, e := range r.set.Lacks(stored.All()) {
		signed, err := order.Sign(e, c.Signer())
		if err == nil {
			_, err = r.set.Add([]order.PublicKey{key}, signed)
		}
		if err != nil { // A gateway that cannot verify the originals logs that, and asks again.
			return stored
		}
	}
	return r.set
}
