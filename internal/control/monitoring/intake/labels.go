package intake

import (
	"maps"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
)

// modelLabels are the labels in which model servers, LiteLLM and OpenTelemetry name a model. The last ones often hold
// the ID of a deployment instead.
var modelLabels = []string{
	"model", "model_name", "served_model_name", "gen_ai_request_model", "gen_ai_response_model", "requested_model",
	"request_model", "response_model", "litellm_model_name", "model_group", "llm_model_name", "target_model_name",
	"llm_model", "ai_model", "model_deployment_name", "model_id",
}

var severityLabels = []string{"severity", "priority", "level", "severity_level", "alert_severity"}

// severityNames has the words of common scales, and the numbers of those that count from the worst, such as P1 to P5.
var severityNames = map[incident.Severity][]string{
	incident.Sev1: {"0", "1", "critical", "crit", "emergency", "emerg", "fatal", "disaster", "blocker", "highest", "urgent"},
	incident.Sev2: {"2", "page", "error", "err", "high", "major"},
	incident.Sev3: {"3", "warning", "warn", "medium", "moderate", "average", "minor", "ticket"},
	incident.Sev4: {"4", "5", "info", "information", "informational", "notice", "low", "lowest", "debug", "none"},
}

var separators = strings.NewReplacer("_", "", "-", "", ".", "", " ", "")

// normalize makes the spellings of a name equal, such as model_id, model.id and ModelId.
func normalize(name string) string { return separators.Replace(strings.ToLower(name)) }

// labelValues returns the values of the named labels in the order of the names, however the labels are spelled.
func labelValues(labels map[string]string, names []string) (values []string) {
	byName := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		if value := fit(oneLine(labels[name]), incident.MaxName); value != "" {
			name = normalize(name)
			byName[name] = append(byName[name], value)
		}
	}
	for _, name := range names {
		values = append(values, byName[normalize(name)]...)
	}
	return values
}

// parseSeverity returns the severity that a text such as "warn", "P1" or "SEV-2" means, or "".
func parseSeverity(text string) incident.Severity {
	text = normalize(text)
	if prefix := strings.TrimRight(text, "0123456789"); slices.Contains([]string{"p", "s", "sev", "severity", "priority"}, prefix) {
		text = text[len(prefix):]
	}
	return slicesx.Find(incident.Severities, func(s incident.Severity) bool { return slices.Contains(severityNames[s], text) })
}

// severityOf returns the first severity that an alert's labels give, or "".
func severityOf(labels map[string]string) incident.Severity {
	for _, value := range labelValues(labels, severityLabels) {
		if severity := parseSeverity(value); severity != "" {
			return severity
		}
	}
	return ""
}

// subjectOf returns the models and the callers that an alert's labels name. guessed is as for modelsOf.
func (c *Service) subjectOf(labels map[string]string) (subject incident.Subject, guessed bool) {
	subject.Models, guessed = c.modelsOf(labels)
	for name, to := range map[string]*[]string{"org": &subject.Orgs, "user": &subject.Users, "key": &subject.Keys} {
		if value := fit(oneLine(labels[name]), incident.MaxName); value != "" {
			*to = []string{value}
		}
	}
	return subject, guessed
}

// modelsOf returns the served models that an alert's labels name, by Andon's name or by the provider's. If there is
// none, it returns the first name as it is. Unless that name is in the label "model", it is only guessed: a path or a
// deployment's ID can stand for any served model.
func (c *Service) modelsOf(labels map[string]string) (models []string, guessed bool) {
	served, values := c.registry.ModelNames(), labelValues(labels, modelLabels)
	upstream := core.Read(c.Core, func(*state.State) map[string][]string {
		return c.Cfg.UpstreamNames
	})
	isUpstream := func(name string) (listed, derivative bool) { return upstream[name] != nil, false }
	for _, value := range values {
		_, withoutProvider, _ := strings.Cut(value, "/") // LiteLLM writes hosted_vllm/NAME, for example
		for _, name := range []string{value, withoutProvider, strings.ToLower(value), strings.ToLower(withoutProvider)} {
			if _, ok, _ := served.Find(name); ok {
				models = slicesx.AppendUnique(models, name)
				break
			}
			if found, ok := correction.FindModel(name, isUpstream); ok {
				models = slicesx.AppendUnique(models, upstream[found.Model]...)
				break
			}
		}
	}
	if len(models) == 0 && len(values) > 0 {
		return values[:1], values[0] != fit(oneLine(labels["model"]), incident.MaxName)
	}
	return models, false
}
