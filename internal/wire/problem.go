package wire

import (
	"cmp"
	"errors"
	"strconv"
	"strings"
	"time"

	"andon/internal/wire/scan"
)

// Limits for texts in errors, in bytes. Callers log these errors, and operators can write
// reasons and scopes of any length.
const (
	longText  = 1024
	shortText = 256
	listed    = 32 // number of corrections in a list
)

// BadBody returns the Problem for a body that a reader refused; nil for nil. Its text has the
// byte offset, the member and what is allowed.
func BadBody(err *scan.Error) error {
	if err == nil {
		return nil
	}
	status, title := 400, "The request body cannot be used"
	if err.Code == scan.CodeTooLarge {
		status = 413
	}
	return &Problem{
		Status: status,
		Code:   err.Code,
		Title:  title,
		Detail: err.Msg + " (at byte " + strconv.Itoa(err.Offset) + ")",
		Param:  err.Path,
	}
}

// MissingModel returns the Problem for a body that has to name its model and does not.
func MissingModel() *Problem {
	return &Problem{Status: 400, Code: scan.CodeMissing, Title: "The request body cannot be used", Param: "model",
		Detail: `"model" is missing; it must be a string that names the model`}
}

// AsProblem returns the Problem in err's chain, or nil.
func AsProblem(err error) *Problem {
	var p *Problem
	if errors.As(err, &p) {
		return p
	}
	return nil
}

// Message describes for a person what happened, by which correction, why, until when, and what
// to do. It is one line of limited length.
func (p *Problem) Message() string {
	var b strings.Builder
	say := func(parts ...string) {
		if b.Len() > 0 {
			b.WriteByte(' ')
		}
		for _, s := range parts {
			b.WriteString(bound(s, longText))
		}
	}
	if p.CorrectionID != "" {
		what := cmp.Or(p.Command, p.Kind)
		if p.Scope != "" {
			what = join(what, ": ", bound(p.Scope, shortText))
		}
		if what != "" {
			what = " (" + what + ")"
		}
		say("Refused by correction ", bound(p.CorrectionID, shortText), what, ".")
		if p.Reason != "" {
			say("Reason: ", sentence(p.Reason))
		}
		if p.Detail != "" && p.Detail != p.Reason {
			say(sentence(p.Detail))
		}
		if !p.EndsAt.IsZero() {
			say("The correction is set to end at ", timeText(p.EndsAt), ".")
		} else if !p.ReviewBy.IsZero() {
			say("It will be reviewed by ", timeText(p.ReviewBy), ".")
		}
		if p.Fallback != "" {
			say("The model ", bound(p.Fallback, shortText), " may serve instead.")
		}
	} else {
		say(sentence(join(p.Param, ": ", cmp.Or(p.Detail, p.Title, p.Code))))
	}
	switch {
	case p.RetryAfter > time.Minute && !p.Retry && p.Status == 429:
		say("The limit has room again in ", wait(p.RetryAfter), ".")
	case p.RetryAfter > 0 && p.Retry: // else the time is only in the fields, for programs
		say("Retry after ", strconv.FormatInt(seconds(p.RetryAfter), 10), " s.")
	case p.Varies && !p.Retry:
	case p.CorrectionID != "" && !p.Retry:
		say("Retrying now will not help.")
	case p.CorrectionID != "":
		say("The same call can be made again now.")
	}
	if p.AppealURL != "" {
		say("Appeal: ", p.AppealURL)
	} else if p.NoticeURL != "" {
		say("More: ", p.NoticeURL)
	}
	return b.String()
}

// AppendMembers appends Andon's own members to an error object that already has a member: each
// begins with a comma. codeName is the name for Code. status is false if the wire has its own
// member for the HTTP status.
func (p *Problem) AppendMembers(dst []byte, codeName string, status bool) []byte {
	text := func(name, v string, limit int) {
		if v != "" {
			dst = append(append(append(dst, `,"`...), name...), `":`...)
			dst = AppendBounded(dst, v, limit)
		}
	}
	orNull := func(name, v string, limit int) {
		if v == "" {
			dst = append(append(append(dst, `,"`...), name...), `":null`...)
			return
		}
		text(name, v, limit)
	}
	text(codeName, p.Code, shortText)
	text("title", p.Title, shortText)
	if status {
		dst = strconv.AppendInt(append(dst, `,"status":`...), int64(p.Status), 10)
	}
	text("detail", p.Detail, longText)
	text("instance", p.RequestID, shortText)
	if p.CorrectionID != "" {
		text("correction_id", p.CorrectionID, shortText)
		if len(p.Corrections) > 0 {
			dst = append(dst, `,"corrections":[`...)
			for i, id := range p.Corrections[:min(len(p.Corrections), listed)] {
				if i > 0 {
					dst = append(dst, ',')
				}
				dst = AppendBounded(dst, id, shortText)
			}
			dst = append(dst, ']')
		}
		orNull("kind", p.Kind, shortText)
		orNull("scope", p.Scope, longText)
		orNull("reason", p.Reason, longText)
		dst = strconv.AppendBool(append(dst, `,"reversible":`...), p.Reversible)
		orNull("review_by", timeText(p.ReviewBy), shortText)
		orNull("fallback", p.Fallback, shortText)
		orNull("notice_url", p.NoticeURL, longText)
		orNull("appeal_url", p.AppealURL, longText)
	}
	dst = strconv.AppendBool(append(dst, `,"retry":`...), p.Retry)
	if p.RetryAfter > 0 {
		dst = strconv.AppendInt(append(dst, `,"retry_after":`...), seconds(p.RetryAfter), 10)
	}
	return strconv.AppendUint(append(dst, `,"revision":`...), p.Revision, 10)
}

// seconds rounds up: a client that retries too early would be refused again.
func seconds(d time.Duration) int64 { return int64((d + time.Second - 1) / time.Second) }

// wait writes a time in hours and minutes, rounded up.
func wait(d time.Duration) string {
	minutes := int((d + time.Minute - 1) / time.Minute)
	if minutes < 120 {
		return strconv.Itoa(minutes) + " min"
	}
	return strconv.Itoa(minutes/60) + " h " + strconv.Itoa(minutes%60) + " min"
}

func timeText(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}

func bound(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	return strings.ToValidUTF8(s[:limit], "") + "…"
}

func join(a, sep, b string) string {
	if a == "" || b == "" {
		return a + b
	}
	return a + sep + b
}

// sentence adds a full stop to s if it does not end with punctuation.
func sentence(s string) string {
	s = strings.TrimSpace(bound(s, longText))
	if s == "" || strings.ContainsAny(s[len(s)-1:], ".!?") {
		return s
	}
	return s + "."
}
