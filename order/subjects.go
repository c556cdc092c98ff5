package order

import (
	"slices"
	"strings"

	"andon/internal/lib/slicesx"
)

// A gateway with its own credential appends its name to the subjects on which it publishes
// ("andon.beat.gw-2"), and the bus allows it no other name. Gateways with the shared token use
// the subjects without a name. Their messages count only for names that no credential has.

// told lists the subjects on which gateways publish, heard those to which they subscribe.
var (
	told  = []string{SubjectSync, SubjectBeat, SubjectAck, SubjectEmergency, SubjectHold, SubjectWorkChanged, SubjectJobs, SubjectList, SubjectLinked, SubjectAcknowledge, SubjectConsistency, SubjectSuccessions, SubjectUsage, SubjectQuota, Named(SubjectQuotaTo, "*"), SubjectVouched, SubjectForgotten, SubjectSignals, SubjectTraitTerms, SubjectSessions, SubjectPauses, SubjectPaused, SubjectRevokedKeys}
	heard = []string{SubjectOrder, SubjectExplain, SubjectRequests, SubjectTraffic, SubjectTraits, SubjectLike, SubjectName, SubjectLive, SubjectPreviews, SubjectRelease, SubjectWorks, SubjectJobUpdates, SubjectSuccession, SubjectSnapshot, SubjectProbe, SubjectUsage, Named(SubjectUsage, "*"), SubjectQuota, Named(SubjectQuota, "*"), SubjectVouched, Named(SubjectVouched, "*"), SubjectPaused, Named(SubjectPaused, "*")}
)

// private lists the subjects below which the control plane asks one gateway, by its name. No gateway may publish on
// them, and only the control plane can read the answers.
var private = []string{SubjectSnapshot, SubjectProbe, SubjectTranscript, SubjectTranscriptSearch, SubjectRecords}

func listPrivate(gateway string) []string {
	return slicesx.Map(private, func(subject string) string { return Named(subject, gateway) })
}

// Told returns the subjects on which gateways publish.
func Told() []string { return told }

// Named returns the subject on which one gateway publishes under its own name.
func Named(subject, gateway string) string { return subject + "." + gateway }

// Speaker returns the gateway's name in the subject of a message; "" if there is none.
func Speaker(subject, on string) string {
	name, _ := strings.CutPrefix(strings.TrimPrefix(subject, on), ".")
	return name
}

// Inbox returns the subject for answers to a party's requests.
func Inbox(party string) string { return "_INBOX." + party }

// OwnSubjects returns the subjects on which a gateway with its own credential may publish and
// subscribe.
func OwnSubjects(gateway string) (publish, subscribe []string) {
	publish = slicesx.Map(told, func(s string) string { return Named(s, gateway) })
	// Answers to the control plane have the name, too.
	publish = append(publish, Named(Inbox("control")+".*", gateway))
	quota := Named(SubjectQuotaTo, gateway)
	return publish, slices.Concat([]string{Inbox(gateway) + ".>"}, listPrivate(gateway), []string{quota, Named(quota, "*")}, heard)
}

// Reserved reports whether gateways cannot have this name, because the control plane uses its
// inbox.
func Reserved(gateway string) bool { return strings.EqualFold(gateway, "control") }

// SharedSubjects returns the subjects for gateways with the shared token. Their inboxes have no
// names, so they could read each other's answers. deaf lists the subjects that they must not
// read: those of the control plane and of gateways with their own credential.
func SharedSubjects() (publish, subscribe, deaf []string) {
	return append([]string{"_INBOX.*", Inbox("control") + ".*"}, told...),
		slices.Concat([]string{"_INBOX.*.*"}, listPrivate("*"), []string{Named(SubjectQuotaTo, ">")}, heard),
		[]string{Inbox("control") + ".>", "_INBOX.*.*.>"}
}
