package filings

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/records/publication"
	"andon/internal/control/state"
	"andon/internal/domain/execution/filing"
	"andon/internal/domain/recovery/afteraction/draft"
	"andon/internal/lib/slicesx"
	"andon/plan"
)

// countingTime is how long one request may wait for the gateways' counts in total. Later counts are unknown.
const countingTime = 10 * time.Second

// reader drafts filings for one request. It reads each incident's timeline and counts its requests only once.
type reader struct {
	*Service
	ctx       context.Context
	op        *state.Operator
	facts     map[string]*draft.Facts    // by incident
	exposures map[string]filing.Exposure // by incident
	counting  time.Duration              // what is left of countingTime
}

func (c *Service) newReader(cl *core.Call) *reader {
	return &reader{c, cl.R.Context(), cl.Op, map[string]*draft.Facts{}, map[string]filing.Exposure{}, countingTime}
}

// readFiling returns a filing with its fields. A lost document does not hide the deadline or the receipt.
func (r *reader) readFiling(id string) (api.Filing, error) {
	d, _, err := r.readDraft(id)
	if err != nil {
		return api.Filing{}, err
	}
	v := d.Filing
	var content *filing.Content
	switch {
	case v.Evidence != "":
		content, err = r.loadContent(v.Evidence, v.SHA256)
		if err != nil {
			v.Trouble = api.AsProblem(err).Detail
			return v, nil
		}
	case v.Public:
		content = d.Render(false)
	default:
		content = &filing.Content{Fields: d.FillFields()}
	}
	v.Fields = content.Fields
	if v.Open() {
		v.Warnings = r.listWarnings(id, content)
	}
	return v, nil
}

// listWarnings returns what an operator should know before finalizing, approving or sending a filing. The caller holds
// no lock.
func (c *Service) listWarnings(filingID string, content *filing.Content) []string {
	return slices.Concat(c.checkPublic(filingID, content).List("The filing"), c.warnOfExposed(filingID), c.warnOfUnverified(filingID))
}

// checkPublic runs the disclosure check on a filing whose recipient publishes it. The caller holds no lock.
func (c *Service) checkPublic(filingID string, content *filing.Content) (result publication.Result) {
	c.readState(func(s *state.State) {
		f := s.Filings.Find(filingID)
		if !f.Regime.WithCurrentWording().Public {
			return
		}
		subject := ""
		if g := s.FilingsOf(f.Incident); g.Root != nil {
			subject = g.ID
		}
		lines := strings.Split(content.JoinTexts(), "\n")
		if p := s.Plan.Current; p != nil { // The submitter signs the filing, even if it is also a caller.
			lines = slices.DeleteFunc(lines, func(line string) bool { return line == p.Org })
		}
		result = publication.Check(s, subject, strings.Join(lines, "\n"), content.Served)
	})
	return result
}

// readDraft collects a filing's texts, and returns the revision and redactions that they rest on. Of a frozen
// filing, it sets only Draft.Filing.
func (r *reader) readDraft(id string) (d filing.Draft, basis filing.Approved, err error) {
	var record filing.Record
	r.readState(func(s *state.State) {
		g, f, notFound := findFiling(s, r.op, id)
		if notFound != nil {
			err = notFound
			return
		}
		d.Filing = g.View(f, r.RecordTime(s))
		if d.Filing.Evidence == "" {
			record, basis = copyRecord(s, g, f, &d)
		}
	})
	if err != nil || d.Filing.Evidence != "" {
		return d, basis, err
	}
	for name, commitment := range d.Texts {
		if commitment == "" {
			continue
		}
		d.Texts[name], _, err = r.Personal(r.ctx, commitment)
		if err != nil {
			return d, basis, err
		}
	}
	if in := d.Filing.Incident; in != "" {
		record.Facts, err = r.readFacts(in)
		if err == nil && (d.NeedsFill("affected") || d.Filing.Public) {
			record.Exposure, err = r.countExposure(in, &record)
		}
	}
	if err != nil {
		return d, basis, err
	}
	if d.Filing.Public {
		d.Served = slices.Sorted(maps.Keys(record.Exposure.ByOrg))
	}
	d.Date = r.Cfg.Now().UTC().Format(time.DateOnly)
	d.Fills = record.Fill()
	return d, basis, nil
}

// copyRecord copies from the state what a draft needs. The draft's texts are still commitments.
func copyRecord(s *state.State, g *filing.Group, f *filing.Filing, d *filing.Draft) (filing.Record, filing.Approved) {
	record := filing.Record{Header: g.ReadHeader(f.Regime.Name, s.Plan.Current), Regime: f.Regime.WithCurrentWording()}
	basis := filing.Approved{ID: f.ID, Incident: g.ID, Revision: f.Revision}
	d.Basis = record.Regime.Basis
	d.Fields = f.ListFields()
	d.Texts = g.CollectTexts(f)
	if f.Amends != "" {
		d.Amended = s.Filings.Find(f.Amends).Receipt
	}
	if slices.ContainsFunc(d.Fields, func(x plan.RegimeField) bool { return x.Fill == "internal_incidents" }) {
		record.Internal = g.FindInternalIncidents(f, s.Plan.Current)
		basis.Sources = record.Internal.ListIDs()
	}
	if g.Root != nil {
		basis.Sources = slicesx.AppendUnique(basis.Sources, g.ID, f.Incident)
	}
	record.Private = publication.ListPrivateNames(s, basis.Sources)
	d.Private = record.Private
	d.Redactions, basis.Redactions = g.FindRedactions(f.Regime.Name, basis.Sources)
	return record, basis
}

func (r *reader) readFacts(incidentID string) (facts *draft.Facts, err error) {
	if r.facts[incidentID] == nil {
		r.facts[incidentID], err = r.postmortems.ExportFacts(r.ctx, r.op, incidentID)
	}
	return r.facts[incidentID], err
}

// countExposure asks the gateways whose requests the incident has affected.
func (r *reader) countExposure(incidentID string, record *filing.Record) (filing.Exposure, error) {
	if x, isCounted := r.exposures[incidentID]; isCounted {
		return x, nil
	}
	period := record.FindPeriod(r.Cfg.Now())
	if r.counting <= 0 {
		return filing.Exposure{Period: period}, nil
	}
	began := time.Now()
	ctx, cancel := context.WithTimeout(r.ctx, r.counting)
	defer cancel()
	x, err := r.postmortems.CountExposure(ctx, incidentID, record.Facts.Models, period)
	r.counting -= time.Since(began)
	r.exposures[incidentID] = x
	return x, err
}
