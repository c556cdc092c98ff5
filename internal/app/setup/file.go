package setup

//go:generate go test -vet=off -run TestExampleIsFromTheTemplate -update .

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"andon/internal/gateway/settings"
	"andon/internal/gateway/upstream"
	"andon/internal/lib/slicesx"
)

// File is an andon.yaml to be written. Without upstreams it has the simulated provider, so that
// it starts as it is.
type File struct {
	Data      string   // the data folder; "": the default
	Gateway   string   // the name of a gateway that joins a control plane; "": the file is for the whole installation
	Variables string   // the file from which the service reads environment variables; "": none
	Prices    string   // the path of the price table; "": none
	Notes     []string // comments at the top
	Upstreams []settings.Upstream
	Models    []settings.Model

	lacksChat map[string]map[string]bool // by provider: its discovered models that generate no text
}

// New returns a file with these providers, and a few of their models.
func New(providers []Provider) *File {
	f := &File{}
	for _, p := range providers {
		f.Upstreams = append(f.Upstreams, p.upstream())
		for _, name := range p.Models {
			f.Models = append(f.Models, settings.Model{Name: name, Upstream: p.Name})
		}
	}
	for i, m := range f.Models { // Groq's openai/gpt-oss-120b is gpt-oss-120b at others.
		_, bare, _ := strings.Cut(m.Name, "/")
		if slices.ContainsFunc(f.Models, func(other settings.Model) bool { return other.Name == bare }) {
			f.Models[i].SameAs = bare
		}
	}
	return f
}

// Packaged returns the /etc/andon/andon.yaml that packages install. It has the simulated
// provider.
func Packaged() *File {
	return &File{Data: "/var/lib/andon/data", Variables: "/etc/andon/environment"}
}

// ProviderNames returns the names of the file's upstreams, without those that AddChatEntries has added.
func (f *File) ProviderNames() []string {
	providers := slicesx.Filter(f.Upstreams, func(u settings.Upstream) bool { return !u.ChatOnly })
	return slicesx.Map(providers, func(u settings.Upstream) string { return u.Name })
}

// CountModels returns how many entries an upstream has.
func (f *File) CountModels(upstream string) int {
	return len(slicesx.Filter(f.Models, func(m settings.Model) bool { return m.Upstream == upstream }))
}

// UsualGatewayPort is the port on which callers reach the gateway, unless a model server has it.
const UsualGatewayPort = 8080

// GatewayPort returns the port for callers. The admin port is the next one. Both avoid the ports of upstreams on the
// same machine, because llama.cpp also listens on 8080 by default.
func (f *File) GatewayPort() int {
	isTaken := func(port int) bool {
		return slices.ContainsFunc(f.Upstreams, func(u settings.Upstream) bool {
			return strings.HasPrefix(upstream.Server(u.BaseURL)+"/", fmt.Sprintf("localhost:%d/", port))
		})
	}
	port := UsualGatewayPort
	for isTaken(port) || isTaken(port+1) {
		port += 100 // Port 8090 belongs to the status page.
	}
	return port
}

// String returns the text of the file.
func (f *File) String() string {
	var b strings.Builder
	b.WriteString(head)
	if f.Variables != "" {
		fmt.Fprintf(&b, "#\n# ${NAME} is an environment variable. The service reads its variables from %s.\n", f.Variables)
		fmt.Fprintf(&b, "# To reload the service: sudo --user=andon andon config reload --data %s\n", f.Data)
	}
	for _, n := range f.Notes {
		b.WriteString("#\n# " + strings.ReplaceAll(n, "\n", "\n# ") + "\n")
	}
	fmt.Fprintf(&b, "\ndata: %-28s # stores the audit log, keys and policies; back up this folder\n", scalar(cmp.Or(f.Data, "./andon-data")))
	simulated := len(f.Upstreams) == 0
	if f.Gateway == "" {
		b.WriteString(control)
		if simulated {
			b.WriteString(simulator)
		}
	}
	f.gateway(&b, simulated)
	return b.String()
}

func (f *File) gateway(b *strings.Builder, simulated bool) {
	fmt.Fprintf(b, "\ngateway:\n  name: %-26s # each gateway needs a unique name\n", scalar(cmp.Or(f.Gateway, "gw-1")))
	fmt.Fprintf(b, listeners, f.GatewayPort(), f.GatewayPort()+1)
	if f.Gateway != "" {
		b.WriteString(joined)
	}
	b.WriteString(optional)
	if f.Prices == "" {
		b.WriteString(noPrices)
	} else {
		path := strings.ReplaceAll(f.Prices, "${", "$${") // A path has no variables.
		fmt.Fprintf(b, "  prices_file: %s   # LiteLLM's price table; replace it when providers add models\n", scalar(path))
	}
	b.WriteString("\n  # The providers and model servers to which the gateway forwards requests.\n" + upstreams)
	ups, models := f.Upstreams, f.Models
	if simulated {
		ups = []settings.Upstream{{Name: "sim", Wire: "all", BaseURL: settings.Simulated}}
		models = []settings.Model{{Name: "sim-large", Upstream: "sim", Fallback: "sim-small"}, {Name: "sim-small", Upstream: "sim"}}
	}
	for i := range ups {
		b.WriteString(flow("", upstreamFields(&ups[i])))
	}
	for _, p := range Providers[:3] {
		if !f.has(p.Name) {
			u := p.upstream()
			b.WriteString(flow("# ", upstreamFields(&u)))
		}
	}
	b.WriteString("\n  # The models that callers can use. Requests for any other model are refused.\n" + modelNotes)
	for i := range models {
		b.WriteString(flow("", modelFields(&models[i])))
	}
	for _, p := range Providers[:3] {
		if !f.has(p.Name) {
			b.WriteString(flow("# ", modelFields(&settings.Model{Name: p.Models[0], Upstream: p.Name})))
		}
	}
	b.WriteString(detectors)
}

func (f *File) has(upstream string) bool {
	return slices.ContainsFunc(f.Upstreams, func(u settings.Upstream) bool { return u.Name == upstream })
}

// field is one key with its value.
type field struct{ key, value string }

func upstreamFields(u *settings.Upstream) []field {
	out := []field{{"name", scalar(u.Name)}, {"wire", u.Wire}, {"base_url", quote(u.BaseURL)}}
	if u.Server != "" {
		out = append(out, field{"server", u.Server})
	}
	for _, f := range []field{{"key", u.Key}, {"key_header", u.KeyHeader}} {
		if f.value != "" {
			out = append(out, field{f.key, quote(f.value)})
		}
	}
	if u.InferenceGeo != "" {
		out = append(out, field{"inference_geo", scalar(u.InferenceGeo)})
	}
	if u.ChatOnly {
		out = append(out, field{"chat_only", "true"})
	}
	if u.IgnoresSchemas {
		out = append(out, field{"ignores_schemas", "true"})
	}
	if u.AnswerWithin > 0 {
		out = append(out, field{"answer_within", strconv.FormatInt(int64(u.AnswerWithin.Seconds()), 10) + "s"})
	}
	return out
}

func modelFields(m *settings.Model) []field {
	out := []field{{"name", scalar(m.Name)}, {"upstream", scalar(m.Upstream)}}
	for _, f := range []field{{"version", m.Version}, {"upstream_model", m.UpstreamModel}, {"base", m.Base}, {"same_as", m.SameAs},
		{"fallback", m.Fallback}, {"on_failing", m.OnFailing}} {
		if f.value != "" {
			out = append(out, field{f.key, scalar(f.value)})
		}
	}
	if len(m.Aliases) > 0 {
		names := slicesx.Map(m.Aliases, scalar)
		out = append(out, field{"aliases", "[" + strings.Join(names, ", ") + "]"})
	}
	if len(m.Versions) > 0 {
		versions := slicesx.Map(m.Versions, func(v settings.Version) string { return "{version: " + scalar(v.Version) + "}" })
		out = append(out, field{"versions", "[" + strings.Join(versions, ", ") + "]"})
	}
	if !m.Price.IsZero() {
		out = append(out, field{"price", formatPrice(reflect.ValueOf(m.Price))})
	}
	return out
}

// flow writes one item of a list on one line.
func flow(comment string, fields []field) string {
	parts := slicesx.Map(fields, func(f field) string { return f.key + ": " + f.value })
	return "    " + comment + "- {" + strings.Join(parts, ", ") + "}\n"
}

var plain = regexp.MustCompile(`^[A-Za-z./][A-Za-z0-9_./-]*$`)

var reserved = regexp.MustCompile(`(?i)^(true|false|null|yes|no|on|off|y|n)$`)

// scalar writes a text as YAML, in quotes if it needs them.
func scalar(s string) string {
	if plain.MatchString(s) && !reserved.MatchString(s) {
		return s
	}
	return quote(s)
}

// quote writes a text in quotes. Variables in it stay variables.
func quote(s string) string { return strconv.Quote(s) }
