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
			return "lift " + correction(b.Subject)
		}
		all := slicesx.Map(b.Subjects, func(id string) string { return correction(id) })
		return "lift " + Few(all)
	case "except":
		return "spare some callers in " + correction(b.Subject)
	case "evaluate":
		return "except the calls of regression case " + b.Subject + " from corrections"
	case "share":
		return "change the share of calls that " + correction(b.Subject) + " applies to"
	case "unlink":
		return "remove a link of " + correction(about)
	case "acknowledge":
		return "write down that a caller has acknowledged " + correction(about)
	case "list":
		return "change a list"
	case "app":
		return "change what an application is for"
	case "roles":
		return "change the roles of " + operator(b.Subject)
	case "plan":
		return "put another version of the plan in force"
	case "waive":
		return "waive a finding about the plan"
	case "restore":
		return "restore the corrections of an earlier time"
	case "reinstate":
		return "make the revoked key " + b.Subject + " valid again"
	case "release":
		return "release legal hold " + b.Subject
	case "erase":
		return "erase personal data"
	case "erase_user":
		return "erase the name and traits of a user"
	case "unmask":
		return "see the name of a user"
	case "create":
		return "apply " + correction(b.Subject)
	case "decide", "restoration":
		return b.Do + " " + cmp.Or(strings.Join(b.Subjects, ", "), b.Subject)
	case "withdraw":
		return "withdraw custody case " + b.Subject + " and lift its stop"
	case "rekey":
		return "change the key that signs orders"
	case "ca-announce":
		return "replace the certificate authority of the gateways"
	case "ca-withdraw":
		return "withdraw a certificate authority of the gateways"
	}
	return b.Do // its subject may be a customer
}

// Asked returns the request that break-glass took the place of, as far as AsksTo needs it.
func (b *BreakGlassBody) Asked() *AskedBody {
	return &AskedBody{Do: b.Do, Subject: b.Subject, Subjects: b.subjects()}
}
