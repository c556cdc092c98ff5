package casework

import (
	"crypto/rand"
	"slices"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/redact"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/plan"
)

func (c *Service) redactionRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.AddRedaction, c.addRedaction),
	}
}

func (c *Service) addRedaction(cl *core.Call, b api.NewRedaction) (api.Incident, error) {
	x := incident.Redacted{Text: b.Text, Field: b.Field, Category: b.Category, Recipients: b.Recipients, Reason: b.Reason}
	if err := x.Check(); err != nil {
		return api.Incident{}, IncidentProblem(err)
	}
	if x.Text != "" && redact.IsBlank(x.Text) {
		return api.Incident{}, api.BadField("text", "The text has only spaces, backslashes or invisible characters, so it would match nothing. Pass the text to remove.")
	}
	if x.Text != "" && x.Category == redact.Personal {
		x.Digest = redact.NewDigest(x.Text, rand.Text())
		x.Text = ""
	}
	return c.incidentStep(cl, func(s *state.State, in *incident.Incident) (incident.Event, error) {
		return &incident.On[incident.Redacted]{Incident: in.ID, Step: x}, checkRedactedNames(s.Plan.Current, x.Rule)
	})
}

// sharedFields lists the fields of exports and peer bundles.
var sharedFields = []string{"title", "summary", "description", "severity", "harms", "models", "timeline", "response", "reason", "text", "indicators", "patterns", "advise"}

// checkRedactedNames refuses an unknown field or recipient, because a typing error would leave the secret visible.
func checkRedactedNames(p *plan.Plan, rule redact.Rule) error {
	var recipients []string
	fields := slices.Concat(sharedFields, incident.TimeNames, notice.FieldNames)
	for _, regime := range slices.Concat(plan.BuiltInRegimes(), p.ListRegimes()) {
		recipients = slicesx.AppendUnique(recipients, regime.Name)
		for _, f := range regime.Fields {
			fields = append(fields, f.Name, f.Fill)
		}
	}
	if p != nil {
		recipients = append(recipients, slicesx.Map(p.Peers, func(peer plan.Peer) string { return peer.Name })...)
	}
	if rule.Field != "" && !(redact.Set{rule}).Hides(fields...) {
		return api.BadField("field", words.QuoteInput(rule.Field)+" is not a field of any filing, export, peer bundle or notice. Use a field of a filing, or a common one.", sharedFields...).WithNear(rule.Field)
	}
	for _, name := range rule.Recipients {
		if !slices.Contains(recipients, name) {
			return api.BadField("recipients", words.QuoteInput(name)+" is neither a regime nor a peer in the active plan. Check the name, or redact for all recipients.", recipients...).WithNear(name)
		}
	}
	return nil
}

// listRedactions returns the redactions of an incident that a reader may see.
func listRedactions(b *incident.Book, reader incident.Reader, in *incident.Incident) []incident.Redaction {
	sources := b.RedactionSources(in.ID)
	return slicesx.Filter(incident.ListRedactions(sources), func(r incident.Redaction) bool {
		for _, source := range sources {
			if _, own := slices.BinarySearch(source.Entries, r.Entry); own {
				return b.Sees(reader, source) && source.Reads(reader, r.Entry)
			}
		}
		return reader.All() // It was made in another incident, during a merge that has been undone.
	})
}
