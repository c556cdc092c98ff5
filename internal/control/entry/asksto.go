package entry

import (
	"cmp"
	"strings"

	"andon/internal/lib/slicesx"
)

// AsksTo says what a request for approval would do, as the end of "ann asks to …". Unlike Says it
// names no customers, so it may be sent outside of the company. The functions word an id.
func (b *AskedBody) AsksTo(correction, operator func(id string) string) string {
	about, _, _ := strings.Cut(b.Subject, " ") // a correction, followed by what else it is about
	switch b.Do {
	case "lift":
		if len(b.Subjects) == 0 {
			return "lift " + correction(b.Subject) + b.describeOverride()
		}
		all := slicesx.Map(b.Subjects, func(id string) string { return correction(id) })
		return "lift " + Few(all) + b.describeOverride()
	case "replace_limit":
		return "raise or loosen " + correction(b.Subject)
	case "pin":
		return "override " + correction(b.Subject) + " with a pin to another version"
	case "except":
		return "exempt some callers from " + correction(b.Subject) + b.describeOverride()
	case "evaluate":
		return "exempt the test requests of eval " + b.Subject + " from corrections"
	case "replace_eval":
		return "replace the failed eval " + b.Subject + ", which blocks restorations"
	case "level":
		return "change the level of " + correction(b.Subject)
	case "share":
		return "change the percentage of callers that " + correction(b.Subject) + " applies to"
	case "unlink":
		return "exclude some linked callers from " + correction(about)
	case "acknowledge":
		return "record that a caller has acknowledged " + correction(about)
	case "list":
		return "change a list of callers"
	case "app":
		return "change the declared use cases of an application"
	case "warn_peer":
		return "send a warning to a peer"
	case "roles":
		return "change the roles of " + operator(b.Subject)
	case "plan":
		return "apply a new version of the plan"
	case "finalize_filing":
		return "finalize filing " + b.Subject
	case "rule_out_regime":
		return "decide that a reporting regime does not apply"
	case "waive":
		return "waive a readiness finding about the plan"
	case "restore":
		return "revert all corrections to an earlier state"
	case "reinstate":
		return "make the revoked API key " + b.Subject + " valid again"
	case "revoke_keys":
		return "revoke API keys in playbook run " + b.Subject
	case "release":
		return "release legal hold " + b.Subject
	case "erase":
		return "erase personal data"
	case "erase_user":
		return "erase the name and identifying details of a user"
	case "transcripts":
		return "read transcripts for 24 hours"
	case "unmask":
		return "reveal the name behind a user's pseudonym"
	case "create":
		return "apply " + correction(b.Subject)
	case "decide":
		return "make decision " + cmp.Or(strings.Join(b.Subjects, ", "), b.Subject)
	case "restoration":
		return b.describeRestoration(correction)
	case "withdraw":
		return "withdraw custody record " + b.Subject + " and lift its stop"
	case "enable-actuator":
		return "enable " + b.Subject
	case "disable-actuator":
		return "disable " + b.Subject
	case "rekey":
		return "rotate the policy signing key"
	case "ca-announce":
		return "replace the certificate authority of the gateways"
	case "ca-withdraw":
		return "withdraw a certificate authority of the gateways"
	}
	return b.Do // its subject may be a customer
}

// describeOverride says that a lift or an exception overrides binding criteria. It returns "" if it does not.
func (b *AskedBody) describeOverride() string {
	if b.Skips != CheckUnmet {
		return ""
	}
	return " although a binding criterion is not met"
}

// describeRestoration is AsksTo for a restoration, whose subjects are its own ID and then those of its corrections.
func (b *AskedBody) describeRestoration(correction func(id string) string) string {
	lifted := "its corrections"
	if len(b.Subjects) > 1 {
		lifted = Few(slicesx.Map(b.Subjects[1:], correction))
	}
	switch b.Skips {
	case CheckUnmet:
		return "let restoration " + b.Subject + " lift " + lifted + " although an eval has not passed or a criterion is not met"
	case CheckGates:
		return "skip the gates of the current stage of restoration " + b.Subject + ", which lifts " + lifted
	}
	return "let restoration " + b.Subject + " lift " + lifted + " in stages"
}

// Asked returns the request that break-glass took the place of, as far as AsksTo needs it.
func (b *BreakGlassBody) Asked() *AskedBody {
	return &AskedBody{Do: b.Do, Subject: b.Subject, Subjects: b.subjects(), Skips: b.Skips}
}
