package correction

import (
	"regexp"
	"strconv"
	"strings"

	"andon/internal/lib/timex"
)

// writesUses reports whether a correction reaches declared use cases. Release 4d5ee7b matches
// them only letter by letter.
func writesUses(c *Correction) bool { return c.declared() || len(c.Scope.UseCases) > 0 }

// declared reports whether a correction prohibits a use that callers declare.
func (c *Correction) declared() bool { return c.Kind == Use && c.Params.Basis != inferred }

// NeedsDeclaredUse reports whether a correction restricts only callers who declare a use case, so that a caller
// escapes it by declaring none.
func (c *Correction) NeedsDeclaredUse() bool {
	if c.declared() {
		return true
	}
	return len(c.Scope.UseCases) > 0 && c.Scope.Unknown != "include" && c.Action() != ActionAllowOnly
}

// IsNegligible reports whether a correction restricts almost no request to a model: it is in shadow mode, needs a
// declared use case, or is a stop at L0.
func (c *Correction) IsNegligible() bool {
	return c.Mode == Shadow || c.NeedsDeclaredUse() || c.Level() == 0
}

// likeASCII matches the non-ASCII characters that FoldUse turns into ASCII or removes, and some
// similar ones: wide, superscript, circled and invisible characters. A use case that has one
// could be any.
const likeASCII = `[\p{Cf}\x{80}-\x{a0}\x{aa}\x{b2}-\x{ba}\x{df}\x{132}\x{133}\x{17f}\x{1c7}-\x{1cc}\x{1f1}-\x{1f3}\x{2b0}-\x{2ff}\x{34f}\x{37e}\x{115f}\x{1160}\x{1680}` +
	`\x{17b4}\x{17b5}\x{180b}-\x{180f}\x{1d00}-\x{1dbf}\x{1e9e}\x{1fef}\x{2000}-\x{2c7d}\x{3000}\x{3164}\x{3200}-\x{33ff}\x{a7f1}-\x{a7f4}\x{fb00}-\x{fb29}` +
	`\x{fe00}-\x{fe6f}\x{ff01}-\x{ff5e}\x{ffa0}\x{fff0}-\x{ffff}\x{107a5}\x{1ccd6}-\x{1ccf9}\x{1d400}-\x{1d7ff}\x{1f100}-\x{1f1ff}\x{1fbf0}-\x{1fbf9}\x{e0000}-\x{e0fff}]`

// withoutUses matches use cases by expressions that cover all spellings with the same FoldUse.
func withoutUses(c *Correction) (beyond string) {
	s := &c.Scope
	if uses := s.UseCases; len(uses) > 0 {
		when := declares(uses, false)
		if s.Unknown == include {
			when += ` || use_cases.size() == 0 || "" in use_cases`
		}
		if s.UseCases = nil; !s.require(when) {
			beyond = "restricts every use case"
		}
		s.repair()
	}
	if !c.declared() {
		return beyond
	}
	if !s.require(declares([]string{c.Params.UseCase}, true)) {
		s.All, s.When, beyond = false, declares([]string{c.Params.UseCase}, true), "ignores the correction's --when expression"
	}
	if c.Params.Action == acknowledge {
		beyond = "does not ask callers for an acknowledgement, but refuses those without one after the deadline"
		c.StartsAt = timex.Later(c.StartsAt, c.Params.AcknowledgeBy)
		if len(c.Acknowledged) > 0 && !s.require(notAmong(c.Acknowledged)) {
			beyond = "refuses callers after the deadline even if they have acknowledged the restriction"
		}
	}
	c.Kind, c.Params, c.Acknowledged = Access, Params{Mode: "block"}, nil
	return beyond
}

// declares returns an expression that is true for requests with one of these use cases and,
// with below, also for those below them.
func declares(uses []string, below bool) string {
	forms := make([]string, len(uses))
	for i, use := range uses {
		parts := strings.Split(FoldUse(use), "/")
		for k := range parts {
			parts[k] = regexp.QuoteMeta(parts[k])
		}
		forms[i] = strings.Join(parts, `\s*[/\\.][\s/\\.]*`)
	}
	end := `[\s/\\.]*(;|$)`
	if below {
		end = `\s*([/\\.;]|$)`
	}
	return "use_cases.exists(u, u.matches(" + strconv.Quote(`(?i:(^|;)[\s/\\.]*(`+strings.Join(forms, "|")+")"+end+")|"+likeASCII) + "))"
}

// notAmong returns an expression that is true for callers that are not in acknowledged, which
// has the form of Correction.Acknowledged.
func notAmong(acknowledged []string) string {
	var orgs, keys []string
	for _, who := range acknowledged {
		if key, ok := strings.CutPrefix(who, "key:"); ok {
			keys = append(keys, key)
		} else {
			orgs = append(orgs, who)
		}
	}
	return "!(org in " + quotedList(orgs) + " || key in " + quotedList(keys) + ")"
}
