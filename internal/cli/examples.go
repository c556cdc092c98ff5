package cli

import (
	"strings"

	"github.com/spf13/cobra"
)

// examples are those of commands that need no more than one line of explanation.
const examples = `
andon acknowledgements c-5
andon apps remove reader --reason "replaced by writer"
andon corrections c-12
andon links c-3
andon use-cases medical
andon holds
andon release h-1 --reason "a quotation"
andon reject h-1 --reason "what the filter is for"
andon list add banned u-17 u-18 --reason "abuse report 7"
andon list remove banned u-17 --stay-off --reason "cleared by hand"
andon list rm banned --reason "no longer used"
andon list show banned
andon gateways remove gw-2
andon gateways revoke gw-2 --reason "the machine was lost"
andon approve a-3
andon decline a-3 --reason "wait for the probe"
andon approvals show a-3
andon approvals withdraw a-3 --reason "not needed any more"
andon ratify c-12 --reason "the reports are real"
andon review v-2 justified --reason "the answers had other people's data"
andon cases assess t-3 "the same caller as in t-1" --severity 2 --owner lead-1
andon cases close t-3 false_positive --text "our own test"
andon cases join t-3 i-7
andon cases open "a customer calls about wrong answers" --owner lead-1
andon cases reopen t-3 --reason "it happened again"
andon cases show t-3
andon cases take t-3 s-8 s-9
andon decide compare d-1
andon decide show d-1
andon evidence get e-1 -f before.json
andon evidence show e-1
andon incident detach i-7 f-1 --reason "it is of another case"
andon incident fetch i-7 f-1 --to answers.json
andon incident hypothesis i-7 "the new weights" --confidence 0.6 --for "c-5: it ended with the pin"
andon incident hypothesis i-7 --change h-1 --status refuted --reason "the old weights do it, too"
andon incident merge i-8 i-7 --reason "the same cause"
andon incident near-miss i-7 "key in a public place" --barrier "the filter found it"
andon incident reopen i-7 --reason "it happened again"
andon incident show i-7
andon incident status i-7 contained
andon incident task i-7 "ask the provider" --owner operations --due "tomorrow 12:00"
andon incident task i-7 --change k-1 --status done
andon incident timeline i-7 --all
andon playbook show leaking-data
andon runs abort r-2 --reason "a false alarm"
andon runs advance r-2
andon runs confirm r-2 stop --note "ten more reports"
andon runs done r-2 "ask the provider" --note "ticket 81"
andon runs end r-2
andon runs met r-2 1 --note "the provider's answer, ticket 81"
andon runs pause r-2 --reason "the provider looks into it"
andon runs resume r-2
andon runs retry r-2 stop --reason "the gateway is back"
andon runs show r-2
andon runs skip r-2 "ask the provider" --reason "they called us"
andon signal show s-4
andon ca withdraw 5f2a91c07be4d318 --reason "the rotation is complete"
andon concern move k-2 looking --message "we look into it"
andon concern show k-2
andon join-token revoke jt-1 --reason "the machine is not needed"
andon plan diff plan
andon plan unwaive w-1 --reason "the address answers again"
andon sessions revoke s-3 --reason "the laptop was lost"
andon signing-keys revoke 5f2a91c07be4d318 --reason "found on a laptop"
andon tokens revoke pager --reason "replaced"
andon alerts test pager
andon custody accept case-1 t-1 --digest sha256:…
andon custody approve case-1 seal --reason "checked the list of copies"
andon custody certificate case-1 -f certificate.json
andon custody close case-1 --reason "all copies are destroyed"
andon custody credential case-1 "upstream openai" --withdrawn --evidence "ticket 81"
andon custody destroy case-1 m-1 --method "shredded"
andon custody inventory case-1 --none partner,replica --statement "these are all"
andon custody legal-hold case-1 --clear --checked-by counsel --reference "memo 12"
andon custody propose case-1 destroy --reason "board decision 13"
andon custody seal case-1 --reason "board decision 12"
andon custody show case-1
andon custody unseal case-1 --reason "cleared by the board"
andon custody verify certificate.json --key andon-ed25519:…
andon custody withdraw case-1 --reason "a false alarm"
andon custody witness case-1 m-1 --statement "I saw it"
andon ledger erase 9f3c0a --reason "request of the person"
andon ledger prove 812 -f entry-812.proof
andon operators passwd
andon login anna --server https://andon.example.com:7070
andon retention release lh-1 --reason "settled"
andon retention erase-user u-17 --reason "asked for erasure"
andon operators rm lead-1 --reason "left the company"
andon concern status --receipt 7Q2M-RKXP
andon concern reply --receipt 7Q2M-RKXP --text "it happened again"
andon emergency keygen -f emergency.key
andon incident patterns
`

// addExamples gives each command its examples.
func addExamples(root *cobra.Command) {
	for line := range strings.Lines(strings.TrimSpace(examples)) {
		line = strings.TrimSpace(line)
		cmd := commandAt(root, strings.Fields(line)[1:])
		if cmd == root {
			continue // a test finds it
		}
		if cmd.Example != "" {
			cmd.Example += "\n"
		}
		cmd.Example += "  " + line
	}
}

// commandAt returns the command that the leading words name. It leaves the flags alone, whereas
// cobra's Find merges them for each command, which would slow every start of the program.
func commandAt(cmd *cobra.Command, words []string) *cobra.Command {
	for _, below := range cmd.Commands() {
		if len(words) > 0 && (below.Name() == words[0] || below.HasAlias(words[0])) {
			return commandAt(below, words[1:])
		}
	}
	return cmd
}
