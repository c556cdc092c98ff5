package redact

import (
	"strings"
	"testing"
)

func TestApply_FindsEveryFormOfAText(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ texts, value, want string }{
		{"Falcon", "a FALCON, falcons", "a #, #s"},
		{"straße", "STRASSE STRAẞE", "# #"},
		{"ΟΔΟΣ", "οδος οδοσ", "# #"},
		{"İzmir", "İİ izmır IZMIR", "İİ # #"},
		{"café", "CAFE\u0301!", "#!"},
		{"file", "ﬁle ＦＩＬＥ fi\u200ble", "# # #"},
		{" a b ", "  a\n\u00a0b. ", "  #. "},
		{`say "x"`, `"say \"x\""`, `"#"`},
		{"aba", "ababa.", "#."},
		{"abc|bcd|c", "-abcd-", "-#-"},
		{"x|secret", "x secret", "# #"},
		{"key", "\xffkey\xc3", "\xff#\xc3"},
		{" ", "a b", "a b"},
	} {
		var plain, hashed Set
		for text := range strings.SplitSeq(c.texts, "|") {
			plain = append(plain, Rule{Text: text, Category: "trade_secret"})
			hashed = append(hashed, Rule{Digest: NewDigest(text, "salt"), Category: "trade_secret"})
		}
		want := strings.ReplaceAll(c.want, "#", "[redacted: trade_secret]")
		for _, got := range []string{plain.Apply(c.value), hashed.Apply(c.value), plain.Apply(want)} {
			if got != want {
				t.Errorf("%q in %q: got %q, want %q", c.texts, c.value, got, want)
			}
		}
	}
}

func TestApply_FieldsAndRecipients(t *testing.T) {
	t.Parallel()
	set := Set{{Field: "models", Category: "security", Recipients: []string{"aiid"}}}.WithValues("models", "large")
	for _, c := range []struct{ recipient, field, want string }{
		{"aiid", "Models", "[redacted: security]"},
		{"aiid", "title", "on [redacted: security]"},
		{"oecd", "models", "on large"},
		{"", "models", "on large"},
	} {
		if got := set.For(c.recipient).Apply("on large", c.field); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
