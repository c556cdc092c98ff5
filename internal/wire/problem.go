package wire

import (
	"cmp"
	"errors"
	"strconv"
	"strings"
	"time"

	"andon/internal/lib/words"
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
	status, title := 400, "Invalid request body"
	if err.Code == scan.CodeTooLarge {
		status = 413
	}
	where := "byte " + strconv.Itoa(err.Offset)
	if err.Path != "" {
		where += ", in " + words.Clip(err.Path, shortText)
	}
	return &Problem{
		Status: status,
		Code:   err.Code,
		Title:  title,
		Detail: "The request body is invalid: " + err.Msg + " (at " + where + ").",
		Param:  err.Path,
	}
}

// MissingModel returns the Problem for a body that has to name its model and does not.
func MissingModel() *Problem {
	return &Problem{Status: 400, Code: scan.CodeMissing, Title: "Invalid request body", Param: "model",
		Detail: `The "model" field is missing. Set it to the name of a model.`}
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
			b.WriteString(words.Clip(s, longText))
		}
	}
	if p.CorrectionID != "" {
		say(sentence(cmp.Or(p.Detail, "This request was refused.")))
		if p.Reason != "" && p.Reason != p.Detail {
			say("Reason: ", sentence(p.Reason))
		}
		scope := ""
		if p.Scope != "" && !p.Unscoped {
			scope = " for " + words.Clip(p.Scope, shortText)
		}
		say("The service's operator set this restriction (correction ", words.Clip(p.CorrectionID, shortText), ")", scope, ".")
		if !p.EndsAt.IsZero() {
			say("The restriction is scheduled to end at ", timeText(p.EndsAt), ".")
		} else if !p.ReviewBy.IsZero() {
			say("The restriction will be reviewed by ", timeText(p.ReviewBy), ".")
		}
		if p.Fallback != "" {
			say("You can try the model ", words.Clip(p.Fallback, shortText), " instead.")
		}
	} else {
		say(sentence(cmp.Or(p.Detail, p.Title, p.Code)))
	}
	switch {
	case !p.RenewsAt.IsZero():
		say("The budget starts again at ", timeText(p.RenewsAt), ".")
	case p.RetryAfter > time.Minute && !p.Retry && p.Status == 429:
		say("The limit will allow more requests in ", wait(p.RetryAfter), ".")
	case p.RetryAfter > 0 && p.Retry: // else the time is only in the fields, for programs
		say("Retry after ", formatCount(int(seconds(p.RetryAfter)), "second"), ".")
	case p.Varies && !p.Retry:
	case p.CorrectionID != "" && !p.Retry:
		say("Retrying now will not help.")
	case p.CorrectionID != "":
		say("You can send the same request again now.")
	}
	if p.AppealURL != "" {
		say("To appeal, visit ", p.AppealURL)
	} else if p.NoticeURL != "" {
		say("For more information, see ", p.NoticeURL)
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
		return formatCount(minutes, "minute")
	}
	if minutes%60 == 0 {
		return formatCount(minutes/60, "hour")
	}
	return formatCount(minutes/60, "hour") + " and " + formatCount(minutes%60, "minute")
}

// formatCount writes a number with its unit, in the singular or the plural.
func formatCount(n int, unit string) string {
	if n != 1 {
		unit += "s"
	}
	return strconv.Itoa(n) + " " + unit
}

func timeText(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}

// sentence adds a full stop to s if it does not end with punctuation.
func sentence(s string) string {
	s = strings.TrimSpace(words.Clip(s, longText))
	if s == "" || strings.ContainsAny(s[len(s)-1:], ".!?") {
		return s
	}
	return s + "."
}
