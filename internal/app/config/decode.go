package config

import (
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strings"

	"andon/internal/lib/bounded"
	"andon/internal/lib/words"
	"andon/internal/lib/yamlfile"
)

// maxWords limits the number of YAML tokens in the file. It is enough for some 30,000 models.
const maxWords = 1_000_000

// read parses a file into c and returns all errors. lost reports whether parts of the file
// could not be parsed at all.
func (c *Config) read(file string, data []byte, lookup func(string) (string, bool)) (errs []error, lost bool) {
	r := &yamlfile.Reader{Tag: "yaml", MaxWords: maxWords, Places: c.places}
	causes := map[string]error{} // by path
	r.Single = func(path, written string, into reflect.Value) error {
		causes[path] = single(path, written, into, lookup)
		return causes[path]
	}
	// The reader appends to lists, but the origins of the file have to replace the default.
	defaultOrigins := c.Gateway.CORS.Origins
	c.Gateway.CORS.Origins = nil
	r.Read(file, data, c)
	if _, written := r.Places["gateway.cors.origins"]; !written {
		c.Gateway.CORS.Origins = defaultOrigins
	}
	for i := range r.Faults {
		if f := &r.Faults[i]; f.Path == "model_list" {
			*f = yamlfile.Fault{Position: f.Position, Path: f.Path, Detail: "this looks like a LiteLLM configuration file. Convert it first: andon config import litellm " + words.Quote(file)}
			return []error{f}, true
		}
		hideActuatorValue(&r.Faults[i])
		r.Faults[i].Cause = causes[r.Faults[i].Path]
		hideListValue(&r.Faults[i])
		errs = append(errs, &r.Faults[i])
	}
	if r.More > 0 {
		errs = append(errs, fmt.Errorf("%s has %d more errors, which are not listed", file, r.More))
	}
	return errs, r.Lost
}

// hideListValue rewords an error about the shape of a list of secrets, because it would quote what was written there.
func hideListValue(f *yamlfile.Fault) {
	mayHoldSecrets := usageSourceList.MatchString(f.Path) || secretList.MatchString(f.Path)
	if mayHoldSecrets && f.Cause == nil && !f.Unknown {
		f.Detail = "this setting is repeated or is not a list. Write it as [FIRST, SECOND]"
	}
}

var secretList = regexp.MustCompile(`^(gateway\.record\.transcripts\.former_keys|gateway\.hooks\.anthropic\.secrets|control\.webhooks\.\w+)$`)

// single parses one value. ${NAME} is only replaced in values: keys and structure cannot come
// from the environment.
func single(path, written string, into reflect.Value, lookup func(string) (string, bool)) error {
	if wrong := misread(path, written); wrong != "" {
		return errors.New(wrong)
	}
	text, missing := expand(written, lookup)
	if missing != "" {
		return unsetError(missing)
	}
	if text == "false" && acceptsOff.MatchString(path) {
		text = "off"
	}
	return set(into, text)
}

// acceptsOff matches the settings that can have the value off. Tools that follow YAML 1.1, such as Helm and Ansible,
// turn an unquoted off into false.
var acceptsOff = regexp.MustCompile(`[._]tls\.mode$|^gateway\.(system_prompts|recovery_checks|identity\.headers\.(org|user|key|tier|attributes))$`)

// unsetError is the name of an environment variable that the configuration uses, and that is not set.
type unsetError string

func (e unsetError) Error() string {
	return fmt.Sprintf("the environment variable %s is not set. Set it, or write $${%[1]s} for the literal text", string(e))
}

// UnsetVariable lets a reload tell its caller which variable to pass.
func (e unsetError) UnsetVariable() string { return string(e) }

var variable = regexp.MustCompile(`\$?\$\{([A-Za-z_][A-Za-z0-9_]*)\}`)

var (
	litellm  = regexp.MustCompile(`^os\.environ/([A-Za-z_][A-Za-z0-9_]*)$`)
	bare     = regexp.MustCompile(`^\$([A-Za-z_][A-Za-z0-9_]*)($|[/:])`)
	unclosed = regexp.MustCompile(`^\$\{([A-Za-z_][A-Za-z0-9_]*)$`)
)

// misread returns an error text if a value looks like a variable but would be used literally,
// else "". It is less strict for secrets that people choose, which may look like that by
// chance.
func misread(path, raw string) string {
	if strings.HasSuffix(path, ".policy") {
		return ""
	}
	raw = strings.TrimSpace(raw)
	chosen := smtpSecret(path) || path == "control.token" || path == "control.oidc.client_secret" || path == "gateway.pseudonym_key"
	if m := litellm.FindStringSubmatch(raw); m != nil {
		return fmt.Sprintf("%s would be read as literal text. To use the environment variable, write ${%s}", m[0], m[1])
	}
	if m := bare.FindStringSubmatch(raw); m != nil && (!chosen || m[2] == "" && m[1] == strings.ToUpper(m[1])) {
		return fmt.Sprintf("$%s would be read as literal text. To use the environment variable, write ${%s}", m[1], m[1])
	}
	left := variable.ReplaceAllString(raw, "\x00")
	i := strings.Index(left, "${")
	if i < 0 || chosen && i > 0 {
		return ""
	}
	if m := unclosed.FindStringSubmatch(left[i:]); m != nil {
		return fmt.Sprintf("${%s has no closing brace. To use the environment variable, write ${%s}", m[1], m[1])
	}
	return "the reference to an environment variable is not valid. Write ${NAME}, with only letters, digits and underscores in the name"
}

// expand replaces ${NAME} once: the inserted text is not expanded again. missing is the first
// variable that is not set.
func expand(s string, lookup func(string) (string, bool)) (out, missing string) {
	out = variable.ReplaceAllStringFunc(s, func(m string) string {
		if strings.HasPrefix(m, "$$") {
			return m[1:]
		}
		name := m[2 : len(m)-1]
		v, ok := lookup(name)
		if !ok && missing == "" {
			missing = name
		}
		return v
	})
	return out, missing
}

// readFile reads a configuration file of at most 4 MiB.
func readFile(name string) ([]byte, error) {
	data, err := bounded.ReadFile(name, 4<<20)
	if err != nil {
		return nil, fmt.Errorf("cannot read the configuration file: %w", err)
	}
	return data, nil
}

// FindVariable returns the name of the first ${NAME} in a value, or "" if there is none.
func FindVariable(value string) string {
	if m := variable.FindStringSubmatch(value); m != nil {
		return m[1]
	}
	return ""
}
