package authority

import (
	"testing"
	"time"
)

func TestConsent_WhyNot(t *testing.T) {
	t.Parallel()
	asked := time.Date(2026, 11, 20, 12, 0, 0, 0, time.UTC)
	approver := SetOf(Approver)
	noRole := func(time.Time) Set { return 0 }
	for _, tc := range []struct {
		name   string
		change func(*Consent, *Person)
		want   Refusal
	}{
		{"approver", func(*Consent, *Person) {}, ""},
		{"removed", func(_ *Consent, p *Person) { p.Active = false }, NotActive},
		{"second approval", func(c *Consent, p *Person) { c.Given = []string{p.ID} }, Twice},
		{"requester", func(c *Consent, p *Person) { c.AskedBy = []string{p.ID} }, Asked},
		{"role lost", func(_ *Consent, p *Person) { p.Roles = 0 }, NoRole},
		{"new account", func(_ *Consent, p *Person) { p.Created = asked.Add(1) }, CameLater},
		{"new role", func(_ *Consent, p *Person) { p.RolesAt = noRole }, RoleIsLate},
		{"no role is needed", func(c *Consent, p *Person) {
			c.Roles = Anyone
			p.Roles = 0
			p.RolesAt = noRole
		}, ""},
		{"the time does not matter", func(c *Consent, p *Person) {
			c.AskedAt = time.Time{}
			p.RolesAt = noRole
		}, ""},
	} {
		consent := Consent{Need: 1, Roles: approver, AskedAt: asked}
		person := Person{ID: "op-2", Active: true, Created: asked, Roles: approver, RolesAt: func(time.Time) Set { return approver }}
		tc.change(&consent, &person)
		if got := consent.WhyNot(person); got != tc.want {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
		if counts := consent.Give(person); counts != (tc.want == "") || consent.Met() != (counts || tc.want == Twice) {
			t.Errorf("%s: the approval counts: %t, and the consent is %+v", tc.name, counts, consent)
		}
	}
}
