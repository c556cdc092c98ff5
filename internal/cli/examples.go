package cli

import (
	"strings"

	"github.com/spf13/cobra"

	"andon/internal/cli/term"
)

// examples are those of commands that need no more than one line of explanation.
const examples = `
andon corrections acknowledgements c-5
andon callers apps delete reader --reason "replaced by writer"
andon corrections c-12
andon corrections links c-3
andon callers use-cases medical
andon approvals held
andon approvals held allow h-1 --reason "only a quotation"
andon approvals held reject h-1 --reason "confirmed as harmful"
andon callers lists add banned u-17 u-18 --reason "abuse report 7"
andon callers lists remove banned u-17 --stay-off --reason "cleared by hand"
andon callers lists delete banned --reason "no longer used"
andon callers lists show banned
andon gateways delete gw-2
andon approvals approve a-3
andon approvals decline a-3 --reason "wait for the probe"
andon approvals show a-3
andon approvals withdraw a-3 --reason "not needed any more"
andon corrections confirm c-12 --reason "the reports are real"
andon approvals reviews complete v-2 justified --reason "the responses contained other users' data"
andon cases assess t-3 "the same caller as in t-1" --severity 2 --owner lead-1
andon cases close t-3 false_positive --text "our own test"
andon cases join t-3 i-7
andon cases create "A customer reports wrong responses" --owner lead-1
andon cases reopen t-3 --reason "it happened again"
andon cases show t-3
andon cases take t-3 s-8 s-9
andon incidents decisions compare d-1
andon incidents decisions show d-1
andon incidents evidence get e-1 -f before.json
andon incidents evidence show e-1
andon incidents detach i-7 f-1 --reason "attached by mistake"
andon incidents fetch i-7 f-1 --to answers.json
andon incidents hypothesis i-7 "the new weights" --confidence 0.6 --for "c-5: it ended with the pin"
andon incidents hypothesis i-7 --change h-1 --status refuted --reason "the old weights do it, too"
andon incidents merge i-8 i-7 --reason "the same cause"
andon incidents near-miss i-7 "key in a public place" --barrier "the filter found it"
andon incidents reopen i-7 --reason "it happened again"
andon incidents status i-7 contained
andon incidents task i-7 "ask the provider" --owner operations --due "tomorrow 12:00"
andon incidents task i-7 --change k-1 --status done
andon incidents timeline i-7 --all
andon playbooks show leaking-data
andon playbooks runs abort r-2 --reason "a false alarm"
andon playbooks runs advance r-2
andon playbooks runs confirm r-2 stop --note "ten more reports"
andon playbooks runs done r-2 "ask the provider" --note "ticket 81"
andon playbooks runs end r-2
andon playbooks runs met r-2 1 --note "the provider's answer, ticket 81"
andon playbooks runs pause r-2 --reason "the provider is investigating"
andon playbooks runs resume r-2
andon playbooks runs retry r-2 stop --reason "the gateway is back"
andon playbooks runs show r-2
andon playbooks runs skip r-2 "ask the provider" --reason "they called us"
andon signals show s-4
andon gateways ca withdraw 5f2a91c07be4d318 --reason "the rotation is complete"
andon signals concerns move k-2 looking --message "We are investigating."
andon signals concerns show k-2
andon gateways join-tokens revoke jt-1 --reason "the machine is not needed"
andon plan diff plan
andon plan unwaive w-1 --reason "the address works again"
andon auth sessions revoke s-3 --reason "the laptop was lost"
andon gateways signing-keys revoke 5f2a91c07be4d318 --reason "found on a laptop"
andon auth tokens revoke pager --reason "replaced"
andon config alerts test pager
andon corrections custody accept case-1 t-1 --digest sha256:…
andon corrections custody approve case-1 seal --reason "checked the list of copies"
andon corrections custody certificate case-1 -f certificate.json
andon corrections custody close case-1 --reason "all copies are destroyed"
andon corrections custody credential case-1 "upstream openai" --withdrawn --evidence "ticket 81"
andon corrections custody destroy case-1 m-1 --method "shredded"
andon corrections custody inventory case-1 --none partner,replica --statement "The inventory is complete."
andon corrections custody legal-hold case-1 --clear --checked-by counsel --reference "memo 12"
andon corrections custody propose case-1 destroy --reason "board decision 13"
andon corrections custody seal case-1 --reason "board decision 12"
andon corrections custody show case-1
andon corrections custody unseal case-1 --reason "cleared by the board"
andon corrections custody verify certificate.json --key andon-ed25519:…
andon corrections custody withdraw case-1 --reason "a false alarm"
andon corrections custody witness case-1 m-1 --statement "I watched the destruction."
andon ledger erase "$COMMITMENT" --reason "request of the person"
andon ledger prove 812 -f entry-812.proof
andon operators passwd
andon auth login oncall-1 --server https://andon.example.com:7070
andon ledger retention release lh-1 --reason "settled"
andon ledger retention erase-user u-17 --reason "asked for erasure"
andon operators delete lead-1 --reason "left the company"
andon signals concerns status --receipt 7Q2M-RKXP
andon signals concerns reply --receipt 7Q2M-RKXP --text "it happened again"
andon emergency keygen -f emergency.key
andon incidents patterns
`

// addExamples gives each command that has none its examples, under each of its spellings.
func addExamples(root *cobra.Command) {
	byPath := map[string]string{}
	for line := range strings.Lines(strings.TrimLeft(examples, "\n")) {
		_, path, _ := strings.Cut(strings.TrimSpace(line), " ")
		byPath[term.DeclaredPath(commandAt(root, path))] += "  " + line
	}
	for _, cmd := range term.Descendants(root) {
		if cmd.Example == "" {
			cmd.Example = strings.TrimRight(byPath[term.DeclaredPath(cmd)], "\n")
		}
	}
}
