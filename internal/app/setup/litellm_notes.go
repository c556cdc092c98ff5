package setup

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"andon/internal/lib/words"
	"andon/internal/lib/yamlfile"
)

// topic is a section of the notes.
type topic int

const (
	lostProtection topic = iota
	publicDefault
	leftOut
	newKey
	differs
	harmless
)

var topicHeadings = [...]string{
	lostProtection: "LOST PROTECTIONS. Replace these before you send traffic to Andon:",
	publicDefault:  "PUBLIC APIS. These models have no api_base. If one is private, give it an api_base and import again:",
	leftOut:        "Models that were left out:",
	newKey:         "Keys that you have to provide:",
	differs:        "Behavior that differs:",
	harmless:       "Other settings that were not converted:",
}

// note is a remark on the settings at some places, or on the whole configuration.
type note struct {
	topic  topic
	text   string
	places []*yamlfile.Node
}

// settingKinds sorts the settings that are not converted by their paths. The first match counts, and a setting
// without a match is assumed to change behavior.
var settingKinds = []struct {
	pattern *regexp.Regexp
	topic   topic
	text    string
}{
	{regexp.MustCompile(`(?i)callbacks?(\[\d+\])?: (langfuse|langsmith|prometheus|otel|datadog|sentry|s3|gcs_bucket|helicone|` +
		`arize|mlflow|opik|logfire|lunary|posthog|wandb|braintrust)\w*$`), harmless, "Andon does not send logs or metrics there"},
	{regexp.MustCompile(`^x-|^(defaults|anchors):|^environment_variables|_metrics:`), harmless, "Andon does not use this"},
	{regexp.MustCompile(`callbacks?(\[\d+\])?:|_rules:`), lostProtection,
		"This LiteLLM extension does not run in Andon. If it checks or masks content, see andon filter --help"},
	{regexp.MustCompile(`guardrail|moderation|presidio|pii|mask|banned|injection|safety|llm_?guard|llamaguard|^polic`), lostProtection,
		"Content is no longer checked or masked. See andon filter --help"},
	{regexp.MustCompile(`budget|[._](rpm|[io]?tpm|rpd|tpd)|parallel_requests|rate_limit|_size_mb|params\.max_(\w+_)?tokens`), lostProtection,
		"This limit no longer applies. See andon limit --help and andon clamp --help"},
	{regexp.MustCompile(`params\.(extra_body|provider|store):|zdr|data_collection|retention|residency|_geo:|params\.\w*(region|location)`), lostProtection,
		"Andon does not send this to the provider, so any rule in it about where prompts go, or how long they are kept, is lost. Set such rules in the provider's account"},
	{regexp.MustCompile(`master_key`), lostProtection, "This key no longer works. Give callers their own: andon keys create --org acme"},
	{regexp.MustCompile(`database_url|store_model_in_db`), lostProtection,
		"The keys, teams, budgets, guardrails and models in LiteLLM's database are not imported"},
	{regexp.MustCompile(`allowed_(ips|routes|model|region)|blocked|access|auth|jwt|[._]sso|team|user_params|key_generat|enforce|admin_only|` +
		`permission|rbac|public_routes|tag_filtering|params\.tags|reject_`), lostProtection,
		"This access rule no longer applies: any API key can use any model. See andon allow-only --help and andon block --help"},
	{regexp.MustCompile(`model_info\.|api_version|database_conn|health_check|logs|logging|verbose|debug|telemetry|langfuse|redis`),
		harmless, "Andon does not use this"},
	{regexp.MustCompile(`(context_window|content_policy)_fallbacks`), differs,
		"Andon does not fail over when a provider rejects a request for its length or its content"},
	{regexp.MustCompile(`retr(y|ies)|cooldown|allowed_fails|routing_strategy|fallbacks|params\.weight`), differs,
		"Andon does not retry or balance load, and fails over only for models with on_failing: fallback"},
	{regexp.MustCompile(`cache`), differs, "Andon does not cache responses"},
	{regexp.MustCompile(`(drop|modify)_params`), differs, "Andon forwards parameters unchanged, so a provider may reject them"},
}

// callbackName matches what is safe to print of a callback: a name of LiteLLM's, or a path to Python code.
var callbackName = regexp.MustCompile(`^[A-Za-z_][\w./]{0,80}$`)

// note adds a remark about the setting at a place, which can be nil. Equal remarks on equal settings are merged.
func (c *conversion) note(t topic, place *yamlfile.Node, text string) {
	id := text
	if place != nil {
		id += "\n" + place.Key
	}
	n := c.notesByID[id]
	if n == nil {
		n = &note{topic: t, text: text}
		c.notesByID[id], c.notes = n, append(c.notes, n)
	}
	if place != nil && !slices.Contains(n.places, place) {
		n.places = append(n.places, place)
	}
}

// noteUnread reports the settings in a section that the import has not read. It never prints their values.
func (c *conversion) noteUnread(section *yamlfile.Node) {
	for _, n := range section.Children() {
		switch {
		case c.read[n] || isEmpty(n):
		case slices.Contains(sectionNames, n.Key) || strings.Contains(n.Key, "callback") && n.Items != nil:
			c.noteUnread(n)
		default:
			c.noteSetting(n)
		}
	}
}

// sectionNames are the maps whose settings are reported one by one.
var sectionNames = []string{"litellm_params", "model_info", "litellm_settings", "router_settings", "general_settings",
	"default_litellm_params", "environment_variables"}

func (c *conversion) noteSetting(n *yamlfile.Node) {
	callback := ""
	if strings.Contains(n.Path, "callback") && callbackName.MatchString(n.Scalar) {
		callback = n.Scalar
	}
	for _, kind := range settingKinds {
		if kind.pattern.MatchString(n.Path + ": " + callback) {
			c.note(kind.topic, n, words.Join(": ", callback, kind.text))
			return
		}
	}
	c.note(differs, n, "This setting is not converted")
}

// formatNotes returns a text for each topic that has notes, the most important first.
func (c *conversion) formatNotes(topics ...topic) (sections []string) {
	for _, t := range topics {
		lines := []string{topicHeadings[t]}
		for _, n := range c.notes {
			if n.topic == t {
				lines = append(lines, "  "+oneLine(c.formatNote(n)))
			}
		}
		if len(lines) > 1 {
			sections = append(sections, strings.Join(lines, "\n"))
		}
	}
	return sections
}

func (c *conversion) formatNote(n *note) string {
	if len(n.places) == 0 {
		return n.text + "."
	}
	var lines []string
	for _, place := range n.places {
		line := fmt.Sprintf("line %d", place.Line)
		if place.File != c.file {
			line += " of " + place.File
		}
		lines = append(lines, line)
	}
	text := fmt.Sprintf("%s: %s: %s.", lines[0], n.places[0].Path, n.text)
	if len(lines) > 1 {
		text += " Also " + words.Few(lines[1:], 10) + "."
	}
	return text
}

// oneLine replaces the characters with which a name could end a comment or mislead a terminal.
func oneLine(text string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, text)
}
