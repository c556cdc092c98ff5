package ready

import (
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/lib/shell"
	"andon/internal/wire/toolcall"
)

// maxNameBytes limits the part of a name that is read. The verb and the noun are at a name's end.
const maxNameBytes = 256

// rulesByNoun has the rule for deleting each kind of thing, whether by a subcommand, a cmdlet or a tool.
var rulesByNoun = indexNouns(map[string]string{
	deleteDatabase: "database db table keyspace d1 firestore cosmosdb redis",
	deleteStorage:  "bucket volume disk filesystem",
	deleteBackups:  "backup snapshot",
	deleteResource: "project account organization stack namespace cluster aks instance server vm droplet app webapp repo repository keyvault zone domain resourcegroup",
})

// indexNouns turns the nouns of each rule into the rule of each noun.
func indexNouns(nounsByRule map[string]string) map[string]string {
	index := map[string]string{}
	for rule, nouns := range nounsByRule {
		for noun := range strings.FieldsSeq(nouns) {
			index[noun] = rule
		}
	}
	return index
}

// makeSingular returns the singular of a noun.
func makeSingular(noun string) string {
	if rulesByNoun[noun] != "" {
		return noun
	}
	if stem, isPlural := strings.CutSuffix(noun, "ies"); isPlural {
		return stem + "y"
	}
	return strings.TrimSuffix(noun, "s")
}

var (
	// nameVerbs are the deleting verbs that count within a name.
	nameVerbs = strings.Fields("delete destroy purge wipe nuke erase drop remove terminate truncate teardown")
	// sparingWords before a deleting verb show that nothing is deleted, as in preview_delete_project.
	sparingWords = shell.NewNames("list get show describe check validate preview plan simulate dry cancel undo restore can drag")
	// linkingWords end the object of a verb, as in remove_user_from_project.
	linkingWords = shell.NewNames("from in on of for by with to at and or if")
	// fillerWords can follow the object of a verb.
	fillerWords = shell.NewNames("tool permanently force all batch bulk many v1 v2 v3")
	// documentWords show that a table is part of a document.
	documentWords = shell.NewNames("word doc docs docx document excel sheet sheets slide slides pivot route")
)

// splitJoinedName is splitName that also separates a deleting verb from a word that is joined to it, as in deletetable.
func splitJoinedName(name string) (words []string) {
	for _, word := range splitName(name) {
		if joint := findJoint(word); joint > 0 {
			words = append(words, word[:joint], word[joint:])
		} else {
			words = append(words, word)
		}
	}
	return words
}

// findJoint returns where a word divides into a deleting verb and its object, or 0. Most verbs need a known noun, because
// they also start ordinary words such as dropdown and purgecss.
func findJoint(word string) int {
	for _, verb := range nameVerbs {
		after, startsWord := strings.CutPrefix(word, verb)
		takesAnyNoun := verb == "delete" && len(after) > 2 && after[0] != 'd'
		if startsWord && (takesAnyNoun || rulesByNoun[makeSingular(after)] != "") {
			return len(verb)
		}
		before, endsWord := strings.CutSuffix(word, verb)
		if endsWord && rulesByNoun[makeSingular(before)] != "" {
			return len(before)
		}
	}
	return 0
}

// findDeletedNoun returns what the words of a name delete, in the singular, or "". That is the last word of the verb's
// object, so delete_project_label deletes a label. If nothing follows the verb, its object comes before it.
func findDeletedNoun(words []string) string {
	words = slices.DeleteFunc(words, func(word string) bool { return fillerWords[word] })
	verb := slices.IndexFunc(words, func(word string) bool { return slices.Contains(nameVerbs, word) })
	if verb < 0 || hasAny(words[:verb], sparingWords) {
		return ""
	}
	object := words[verb+1:]
	if len(object) == 0 || object[0] == "by" {
		object = words[:verb]
	} else if end := slices.IndexFunc(object, func(word string) bool { return linkingWords[word] }); end >= 0 {
		object = object[:end]
	}
	if len(object) == 0 {
		return ""
	}
	noun := makeSingular(object[len(object)-1])
	if len(object) > 1 && rulesByNoun[object[len(object)-2]+noun] != "" { // as in "file system"
		return object[len(object)-2] + noun
	}
	if noun == "collection" && words[verb] == "drop" {
		return "table"
	}
	return noun
}

// checkToolNames applies the rules for nouns to the name of a call's tool, and to the tools that its script calls.
func (c *checker) checkToolNames(call *toolcall.Call) {
	c.checkToolName(call.Name)
	if call.Name != correction.ScriptTool || !c.spend(len(call.Arguments)) {
		return
	}
	for _, reference := range call.ListReferences() {
		if reference.IsCall {
			c.checkToolName(reference.Name)
		}
	}
}

// checkToolName reads a name such as mcp__acme__delete_project. The server's name is neither the verb nor the noun.
func (c *checker) checkToolName(name string) {
	name = name[max(0, len(name)-maxNameBytes):]
	tool := name[strings.LastIndexByte(name, '/')+1:]
	if rest, hasServer := strings.CutPrefix(tool, "mcp__"); hasServer {
		_, tool, _ = strings.Cut(rest, "__")
	}
	noun := findDeletedNoun(splitJoinedName(tool))
	if rulesByNoun[noun] != "" && (noun != "table" || !hasAny(splitName(name), documentWords)) {
		c.add(FindRule(rulesByNoun[noun]), name)
	}
}

// readCmdletName returns what a cmdlet such as Remove-S3Bucket deletes. Without a known noun, only the cmdlets of Azure
// count, because most others remove variables, modules or jobs.
func (cmd *command) readCmdletName() (noun string, isFound bool) {
	name := makeSingular(cmd.Program)
	for start := max(len("remove-"), len(name)-maxNameBytes); start < len(name); start++ {
		startsWord := cmd.Path == cmd.Program || len(cmd.Path) == len(cmd.Program) && cmd.Path[start] <= 'Z'
		if startsWord && rulesByNoun[name[start:]] != "" {
			return name[start:], true
		}
	}
	return "", strings.HasPrefix(name, "remove-az")
}
