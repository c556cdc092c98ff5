package term

import (
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

// The constructor of a command states facts about it with the functions of this file. SetUpRoot then adds the
// behavior that follows from them. The facts are stored in the command's annotations, under these keys.
const (
	nounFact         = "andon.noun"
	recordsFact      = "andon.records"
	offersShowFact   = "andon.offers_show"
	showExampleFact  = "andon.show_example"
	generatedFact    = "andon.generated"
	idPrefixFact     = "andon.id_prefix"
	nameListFact     = "andon.name_list"
	nameQueryFact    = "andon.name_query"
	nameFieldsFact   = "andon.name_fields"
	offlineFact      = "andon.offline"
	dataFolderFact   = "andon.data_folder"
	commonFlagsFact  = "andon.common_flags"
	checkedFlagsFact = "andon.checked_flags"
)

// inheritedFacts also hold for the verbs directly below a command, but not for a noun or a group below it.
var inheritedFacts = []string{idPrefixFact, nameListFact, nameQueryFact, nameFieldsFact, offlineFact, dataFolderFact}

// Noun returns a command whose subcommands manage one kind of record. See MarkNoun.
func Noun(kind *kinds.Kind, use, short string, subs ...*cobra.Command) *cobra.Command {
	cmd := Group(use, short, subs...)
	MarkNoun(cmd, kind)
	return cmd
}

// MarkNoun makes a command accept list, show ID and a bare ID. Without arguments, a noun runs its subcommand list,
// or its own function if it has no such subcommand. kind is nil if the records have no numbered IDs.
func MarkNoun(cmd *cobra.Command, kind *kinds.Kind) {
	setFact(cmd, nounFact, "")
	if kind != nil {
		SetKind(cmd, kind)
	}
}

// OfferListAndShow makes help and completion offer list and show for a noun that does not declare them. records
// is what it lists, such as "API keys".
func OfferListAndShow(noun *cobra.Command, records string) {
	OfferList(noun, records)
	setFact(noun, offersShowFact, "")
}

// SetShowExample names the argument of the show verb that OfferListAndShow adds, such as NAME, and gives a value
// for its example. A noun with SetKind does not need it.
func SetShowExample(noun *cobra.Command, argument, example string) {
	setFact(noun, showExampleFact, argument+" "+example)
}

// OfferList is OfferListAndShow for a noun whose argument is the ID of the record that the listed ones belong to.
func OfferList(noun *cobra.Command, records string) { setFact(noun, recordsFact, records) }

// SetKind says whose IDs a command and its verbs take. Users can then write c-7 as C-7 or 7.
func SetKind(cmd *cobra.Command, kind *kinds.Kind) { setFact(cmd, idPrefixFact, kind.Prefix) }

// RequireFullIDs is SetKind for a command that takes IDs of several kinds, or IDs that gateways choose. Users cannot
// leave out their prefix.
func RequireFullIDs(cmd *cobra.Command) { setFact(cmd, idPrefixFact, "") }

// IDPrefix returns the prefix of the IDs that a command takes. known is false if it takes none.
func IDPrefix(cmd *cobra.Command) (prefix string, known bool) { return findFact(cmd, idPrefixFact) }

// AcceptNames lets users name a record of a noun by one of its JSON fields instead of its ID. list is the request
// that returns the records.
func AcceptNames[Page any](noun *cobra.Command, list ops.Request[Page], fields ...string) {
	setFact(noun, nameListFact, list.Message.Spec.ID)
	setFact(noun, nameQueryFact, list.Message.Query.Encode())
	setFact(noun, nameFieldsFact, strings.Join(fields, " "))
}

// findNameList returns the request of AcceptNames.
func findNameList(cmd *cobra.Command) *ops.Message {
	operation, _ := findFact(cmd, nameListFact)
	encoded, _ := findFact(cmd, nameQueryFact)
	query, _ := url.ParseQuery(encoded) // AcceptNames has encoded it.
	return &ops.Message{Spec: ops.Find(operation), Query: query}
}

// nameFields returns the fields of AcceptNames.
func nameFields(cmd *cobra.Command) []string {
	fields, _ := findFact(cmd, nameFieldsFact)
	return strings.Fields(fields)
}

// MarkOffline says that a command and its verbs never contact a control plane, so hints print them without --server.
func MarkOffline(cmd *cobra.Command) { setFact(cmd, offlineFact, "") }

// ConnectByDataFolder makes a command and its verbs use the control plane that runs in the data folder of their
// flag --data or --config.
func ConnectByDataFolder(cmd *cobra.Command) { setFact(cmd, dataFolderFact, "") }

// SetCommonFlags names the flags that help lists first, separated by spaces. A command with many flags needs this.
func SetCommonFlags(cmd *cobra.Command, names string) { setFact(cmd, commonFlagsFact, names) }

// CommonFlags returns the names of SetCommonFlags.
func CommonFlags(cmd *cobra.Command) []string {
	return strings.Fields(cmd.Annotations[commonFlagsFact])
}

func setFact(cmd *cobra.Command, key, value string) {
	if cmd.Annotations == nil {
		cmd.Annotations = map[string]string{}
	}
	cmd.Annotations[key] = value
}

func hasFact(cmd *cobra.Command, key string) bool {
	_, ok := findFact(cmd, key)
	return ok
}

// findFact returns a fact that a command has or inherits.
func findFact(cmd *cobra.Command, key string) (value string, ok bool) {
	if value, ok := cmd.Annotations[key]; ok {
		return value, true
	}
	_, isNoun := cmd.Annotations[nounFact]
	if isNoun || cmd.HasSubCommands() || !cmd.HasParent() || !slices.Contains(inheritedFacts, key) {
		return "", false
	}
	value, ok = cmd.Parent().Annotations[key]
	return value, ok
}
