package namedlist

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/lib/field"
	named "andon/internal/lib/list"
)

// markupWarnings describes the text around entries that a load has removed, or has kept as a part of them.
func markupWarnings(r *named.Report) (out []api.Warning) {
	add := func(code, format string, args ...any) {
		out = append(out, api.Warning{Code: code, Field: "body", Detail: fmt.Sprintf(format, args...)})
	}
	const whole = "add --lines (API: format=lines) to load every line as written."
	if r.Bullet != "" {
		add("list_markup", "The file was read as a YAML or Markdown list, so the %q before each entry was dropped. If that text is part of the names, %s", r.Bullet, whole)
	}
	if r.Inline.Count > 0 {
		add("list_comments", "A comment after the list entry was ignored on %s, as in %q. If that text is part of the name, %s", someLines(r.Inline), api.Short(r.InlineFirst), whole)
	}
	if r.Markup.Count > 0 {
		add("list_markup", "List entries such as %q on %s seem to have a bullet, quotes, brackets or a comment around the name. They were loaded as written, "+
			"so they do not match the plain name. If that is wrong, remove the extra text, and load the file again.", api.Short(r.MarkupFirst), someLines(r.Markup))
	}
	if r.Spaced.Count > 0 {
		add("list_table", "List entries such as %q on %s look like an ID with other text. They were loaded as written, "+
			"so they do not match the plain ID. If that is wrong, remove the extra text, and load the file again.", api.Short(r.SpacedFirst), someLines(r.Spaced))
	}
	if r.Unsplit {
		add("list_table", "Lines such as %q were loaded whole, because they look like names with spaces. If they have several columns, "+
			"separate the columns with tabs or commas, and load the file again.", api.Short(r.First))
	}
	return out
}

// privateNetworks are the private, shared, loopback and link-local networks.
var privateNetworks = []netip.Prefix{
	netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("172.16.0.0/12"), netip.MustParsePrefix("192.168.0.0/16"),
	netip.MustParsePrefix("100.64.0.0/10"), netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("169.254.0.0/16"),
	netip.MustParsePrefix("fc00::/7"), netip.MustParsePrefix("::1/128"), netip.MustParsePrefix("fe80::/10"),
}

// privateEntries collects the entries of a list of addresses that overlap a private network.
type privateEntries struct {
	count int
	first []string
}

func (p *privateEntries) check(entry string) {
	network, err := field.ParsePrefix(entry)
	if err != nil || !slices.ContainsFunc(privateNetworks, network.Overlaps) {
		return // The list itself refuses an invalid address.
	}
	if p.count++; len(p.first) < maxNamed {
		p.first = append(p.first, strings.Clone(entry))
	}
}

func (p *privateEntries) warnings() []api.Warning {
	if p.count == 0 {
		return nil
	}
	names := strings.Join(p.first, ", ")
	if more := p.count - len(p.first); more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	return []api.Warning{{Code: "private_network", Field: "body", Detail: "The list includes private or loopback addresses: " + names +
		". If a gateway is behind a proxy or a load balancer, these entries may match every caller. Remove them unless you intend that."}}
}
