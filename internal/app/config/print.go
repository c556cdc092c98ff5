package config

import (
	"encoding/json/v2"
	"fmt"
	"io"
	"maps"
	"net/url"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"andon/internal/gateway/settings"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/yamlfile"
)

// Value is one value of a configuration, for display.
type Value struct {
	Path   string `json:"path"`
	Value  any    `json:"value"` // text, or a list of texts
	Source string `json:"source"`
}

const hidden = "[redacted]"

const formerTranscriptKeys = "gateway.record.transcripts.former_keys"

// Redact returns the value at a path with secrets replaced.
func Redact(path, value string) string {
	if value == "" {
		return ""
	}
	if path == "control.token" || path == "control.store_key" || path == "control.oidc.client_secret" || path == "gateway.join" || path == "control.initial_token" || path == "control.join_secret" || path == "gateway.pseudonym_key" || alertSecret(path) || noticeSecret(path) || webhookSecrets(path) || (strings.HasPrefix(path, "gateway.upstreams") || strings.HasPrefix(path, "gateway.detectors")) && strings.HasSuffix(path, ".key") {
		return hidden
	}
	if path == "control.bus_client.password" || path == "gateway.guardrail.key" || path == "gateway.record.transcripts.key" || path == formerTranscriptKeys {
		return hidden
	}
	if isAlertURL(path) {
		return redactAlertURL(value)
	}
	if isActuatorSetting(path) {
		return redactActuator(path, value)
	}
	if isUsageSourceSetting(path) {
		return redactUsageSource(path, value)
	}
	if path == "control.requests.store" {
		return redactRequestStore(value)
	}
	if path == "control.store" {
		return redactStore(value)
	}
	if strings.Contains(value, "://") {
		parts := strings.Split(value, ",")
		for i, p := range parts {
			if u, err := url.Parse(strings.TrimSpace(p)); err == nil && u.User != nil {
				u.User = nil
				parts[i] = strings.Replace(u.String(), "://", "://"+hidden+"@", 1)
			} else if err != nil {
				parts[i] = hidden
			}
		}
		return strings.Join(parts, ",")
	}
	return value
}

// line is one line of the printed file; path is empty for headings.
type line struct {
	indent int
	dash   bool
	key    string
	value  string
	path   string
}

// Print writes the configuration as YAML, with the source of each value in a comment. Secrets
// are redacted.
func (c *Config) Print(w io.Writer) error {
	tw := tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)
	for _, l := range c.lines(reflect.ValueOf(c).Elem(), "", 0, nil) {
		pad := strings.Repeat("  ", l.indent)
		if l.dash {
			pad = pad[:len(pad)-2] + "- "
		}
		text := pad + l.key + ":"
		if l.value != "" {
			text += " " + l.value
		}
		if l.path != "" {
			text += "\t# " + c.Source(l.path)
		}
		fmt.Fprintln(tw, text)
	}
	return tw.Flush()
}

func (c *Config) lines(v reflect.Value, prefix string, indent int, out []line) []line {
	for _, field := range yamlfile.ListFields(v, "yaml") {
		tag := field.Name
		f := field.Value
		path := yamlfile.Join(prefix, tag)
		switch {
		case f.Kind() == reflect.Struct && f.IsZero() && isActuatorSetting(path): // a driver that is not used
		case strings.Contains(path, ".price.") && f.IsZero() && tag != "input_per_m" && tag != "output_per_m": // Most rates are rarely set.
		case tag == "key_file" && f.IsZero() && !c.Given(path): // In a file, an empty path is an error.
		case f.Kind() == reflect.Struct:
			out = append(out, line{indent: indent, key: tag})
			out = c.lines(f, path, indent+1, out)
		case isSectionList(f):
			if f.Len() == 0 {
				out = append(out, line{indent: indent, key: tag, value: "[]", path: path})
				continue
			}
			out = append(out, line{indent: indent, key: tag})
			for j := range f.Len() {
				at := len(out)
				out = c.lines(f.Index(j), fmt.Sprintf("%s[%d]", path, j), indent+2, out)
				out[at].dash = true
			}
		default:
			out = append(out, line{indent: indent, key: tag, value: flow(shown(path, f)), path: path})
		}
	}
	return out
}

// Values returns every value with its source. Secrets are redacted.
func (c *Config) Values() []Value {
	var out []Value
	c.values(reflect.ValueOf(c).Elem(), "", &out)
	return out
}

func (c *Config) values(v reflect.Value, prefix string, out *[]Value) {
	walk(v, prefix, func(path string, f reflect.Value) {
		if !isSectionList(f) {
			*out = append(*out, Value{Path: path, Value: shown(path, f), Source: c.Source(path)})
			return
		}
		for j := range f.Len() {
			c.values(f.Index(j), fmt.Sprintf("%s[%d]", path, j), out)
		}
	})
}

// Changed returns the paths of the values that differ in next, sorted. Items of lists go by
// their names, as in gateway.models.gpt-5, and not by their order.
func (c *Config) Changed(next *Config) (paths []string) {
	was, is := map[string]any{}, map[string]any{}
	named(reflect.ValueOf(c).Elem(), "", was)
	named(reflect.ValueOf(next).Elem(), "", is)
	for path, v := range is {
		if old, before := was[path]; !before || !reflect.DeepEqual(old, v) {
			paths = append(paths, path)
		}
		delete(was, path)
	}
	paths = slices.AppendSeq(paths, maps.Keys(was))
	if c.hasOtherPrices(next) {
		paths = slicesx.AppendUnique(paths, PricesFile)
	}
	slices.Sort(paths)
	return paths
}

// named puts every value into all, by its path. An item of a list of sections is one value.
func named(v reflect.Value, prefix string, all map[string]any) {
	walk(v, prefix, func(path string, f reflect.Value) {
		if !isSectionList(f) {
			all[path] = f.Interface()
			return
		}
		for j := range f.Len() {
			item := f.Index(j)
			name := strconv.Itoa(j + 1)
			if n := item.FieldByName("Name"); n.IsValid() && n.String() != "" {
				name = n.String()
			}
			all[path+"."+name] = item.Interface()
		}
	})
}

// shown returns a field's value for display, with secrets redacted.
func shown(path string, f reflect.Value) any {
	switch x := f.Interface().(type) {
	case *bool:
		return x == nil || *x
	case string:
		return Redact(path, x)
	case []string:
		if x == nil {
			return []string{}
		}
		if webhookSecrets(path) || path == formerTranscriptKeys {
			return slices.Repeat([]string{hidden}, len(x))
		}
		if isUsageSourceSetting(path) {
			return slicesx.Map(x, func(item string) string { return redactUsageSource(path, item) })
		}
		if isActuatorSetting(path) && strings.Contains(path, ".command.") && len(x) > 1 { // An argument can be a token.
			return []string{x[0], hidden}
		}
		return x
	case map[string]string:
		return showMapping(path, x)
	case map[string]settings.Amount:
		amounts := map[string]string{}
		for name, amount := range x {
			amounts[name] = amount.String()
		}
		return amounts
	case RoleMap:
		return x
	case map[string][]string:
		return RoleMap(x)
	case time.Duration:
		return span(x)
	case fmt.Stringer:
		return x.String()
	}
	return fmt.Sprint(f.Interface())
}

var plain = regexp.MustCompile(`^[A-Za-z_./]([A-Za-z0-9_./@:+-]*[A-Za-z0-9_/+])?$|^[0-9]+[A-Za-z][A-Za-z0-9]*$|^[0-9][0-9.]*:[0-9]+$`)

// flow formats a value as YAML that reads back as the same text.
func flow(v any) string {
	switch v := v.(type) {
	case []string:
		parts := slicesx.Map(v, quoted)
		return "[" + strings.Join(parts, ", ") + "]"
	case map[string]string:
		parts := slicesx.Map(slices.Sorted(maps.Keys(v)), func(name string) string { return quoted(name) + ": " + quoted(v[name]) })
		return "{" + strings.Join(parts, ", ") + "}"
	case RoleMap:
		return v.String()
	case string:
		if plain.MatchString(v) && !strings.Contains(v, ": ") && !reserved[strings.ToLower(v)] {
			return v
		}
		return quoted(v)
	}
	return fmt.Sprint(v)
}

var reserved = map[string]bool{"true": true, "false": true, "null": true, "yes": true, "no": true, "on": true, "off": true, "y": true, "n": true}

// quoted returns s as a JSON string, which is also valid YAML. It escapes ${ so that it is not
// expanded as a variable when the output is read again.
func quoted(s string) string {
	b, err := json.Marshal(variable.ReplaceAllStringFunc(s, func(m string) string { return "$" + m }))
	if err != nil {
		return `""`
	}
	return string(b)
}
