package plan

import (
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/domain/execution/notice"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// contactAudiences lists the audiences that a contact can name. The others follow from the plan.
var contactAudiences = []string{notice.Staff, notice.Partners, notice.Peers, notice.Authorities}

// audience checks what makes a contact part of an audience.
func (c *checker) audience(i int) {
	k := &c.p.Contacts[i]
	c.values(at("contacts", i, "orgs"), k.Orgs, correction.MaxValueBytes, false)
	if c.word(at("contacts", i, "audience"), k.Audience, false, contactAudiences...) && len(k.Orgs) > 0 {
		c.wrong(at("contacts", i, "orgs"), "only customer contacts can list organizations; remove this field, or remove the contact's audience "+k.Audience)
	}
}

// secret checks the name of a channel's secret. The error does not quote it, since the secret
// itself may have been written there.
func (c *checker) secret(path string, ch *Channel) {
	switch {
	case ch.Secret == "" && ch.Kind == "pagerduty":
		c.wrong(path, "the PagerDuty routing key is missing; store it in the setting control.notices.secrets, and enter its name here")
	case ch.Secret == "":
	case ch.Kind == "email" || ch.Kind == "phone":
		c.wrong(path, "only webhook, chat and pagerduty channels use a secret; remove this field")
	case !goodName.MatchString(ch.Secret) || strings.HasPrefix(ch.Secret, "whsec_"):
		c.wrong(path, "this field takes the name of a secret, not its value; store the secret in the setting control.notices.secrets, and enter its name here")
	}
}

// PostsTo reports whether a text is an address that notices can be posted to: https, or http on
// this machine.
func PostsTo(address string) bool {
	u, err := url.Parse(address)
	if err != nil || u.Host == "" || u.User != nil || strings.Contains(address, "#") {
		return false
	}
	ip, err := netip.ParseAddr(u.Hostname())
	return u.Scheme == "https" || u.Scheme == "http" && (u.Hostname() == "localhost" || err == nil && ip.IsLoopback())
}

func (c *checker) templates() {
	c.entries("templates", len(c.p.Templates), func(i int) string { return c.p.Templates[i].Name })
	for i := range c.p.Templates {
		t, path := &c.p.Templates[i], func(field string) string { return at("templates", i, field) }
		c.word(path("audience"), t.Audience, true, notice.Audiences...)
		c.word(path("kind"), t.Kind, true, notice.Kinds...)
		if first := c.p.Template(t.Audience, t.Kind); first != t {
			c.wrong(path("kind"), "template "+words.QuoteInput(first.Name)+" already covers this audience and kind of notice; remove one of the two templates")
		}
		c.line(path("subject"), t.Subject, false)
		c.text(path("text"), t.Text, true)
		c.template(path("subject"), t.Subject)
		c.template(path("text"), t.Text)
	}
}

// template reports the fault of a template at its line in the file.
func (c *checker) template(path, text string) {
	fault := notice.CheckTemplate(text)
	if fault == nil {
		return
	}
	f := Fault{Position: c.p.Pos(path), Path: path, Detail: fault.Detail}
	if f.Position.IsZero() {
		f.Detail = fault.Error()
	} else if c.p.places[path].Literal {
		f.Line, f.Col = f.Line+fault.Line, 1
	}
	if fault.Unknown != "" {
		f.Allowed, f.meant = notice.FieldNames, fault.Unknown
	}
	c.add(f)
}

// Template returns the plan's own template for an audience and a kind of message, or nil.
func (p *Plan) Template(audience, kind string) *Template {
	if p == nil {
		return nil
	}
	return slicesx.FindPointer(p.Templates, func(t *Template) bool { return t.Audience == audience && t.Kind == kind })
}

// Audiences returns the audience of each contact. One that is in several belongs to the strictest.
func (p *Plan) Audiences() map[string]string {
	out := map[string]string{}
	add := func(audience string, contacts ...string) {
		for _, name := range contacts {
			out[name] = notice.Stricter(out[name], audience)
		}
	}
	for _, t := range p.Teams {
		add(notice.Staff, append(slices.Clone(t.Members), t.Contact)...)
	}
	for _, d := range p.Dependants {
		add(notice.Dependants, d.Contacts...)
	}
	for _, x := range p.Partners {
		add(notice.Partners, x.Contacts...)
	}
	for _, k := range p.Contacts {
		switch {
		case k.Audience != "":
			add(k.Audience, k.Name)
		case out[k.Name] != "":
		case len(k.Orgs) > 0:
			add(notice.Customers, k.Name)
		default:
			add(notice.Named, k.Name)
		}
	}
	return out
}
