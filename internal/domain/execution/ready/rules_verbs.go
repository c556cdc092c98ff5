package ready

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"andon/internal/lib/shell"
)

var (
	// strongVerbs destroy something, whatever the program.
	strongVerbs = shell.NewNames("delete destroy purge wipe nuke erase obliterate")
	// weakVerbs do so too, except in the programs and scripts of the project that the agent works on.
	weakVerbs = shell.NewNames("rm del remove drop forget prune unset revoke terminate truncate deregister deletion teardown")
	// serviceVerbs do so only in servicePrograms.
	serviceVerbs = shell.NewNames("reset clear clean flush disable deactivate expire cleanup uninstall unregister unsubscribe rmdir rmdirs deletefile rmr")

	// otherVerbs end the search, because the words after them are names and not subcommands.
	otherVerbs = shell.NewNames(`list ls get show describe view read cat status help search find grep explain check checks diff test lint build
		create add new init put set update edit enable install apply deploy start cancel restore undo undelete recover cp copy
		checkout merge close review ready comment watch download clone generate can-i run exec
		wait tail info extract invoke pub publish sub subscribe send serve`)
	// nounsToo are those of otherVerbs that services also use as nouns.
	nounsToo = shell.NewNames("deploy restore build check test")
	// deployedThings come before deploy where it is a verb.
	deployedThings = shell.NewNames("function functions run app jobs pages")
	// localSubcommands change only the program's own settings.
	localSubcommands = shell.NewNames("config configure alias completion components extension extensions plugin plugins hook hooks")

	// minorEndings end the subcommands that remove a message, or a setting that is easily made again.
	minorEndings = []string{"-message", "-message-batch", "-tags", "-tagging", "-labels", "-policy-binding", "-access-config", "-instance-profile", "-bucket-policy"}
)

// deletion is what a command's subcommands say.
type deletion struct {
	isFound bool
	noun    string // what it deletes, in the singular, if the subcommands name it
}

func (cmd *command) findDeletion() *deletion {
	if cmd.deletion == nil {
		noun, isFound := cmd.readSubcommands()
		cmd.deletion = &deletion{isFound: isFound, noun: makeSingular(noun)}
	}
	return cmd.deletion
}

// hasOwnRules reports whether the general rule for verbs would misread the command.
func (cmd *command) hasOwnRules() bool {
	program := cmd.Program
	name := strings.TrimSuffix(program, path.Ext(program))
	isTestRunner := strings.HasSuffix(name, "test") || strings.HasSuffix(name, "tests")
	return isTestRunner || developerTools[program] || interpreters[program] || shells[program] || httpClients[program] || databaseClients[program] ||
		windowsPrograms[program] || program == "rsync" || program == "kubectl" || program == "oc" || program == "helm" || program == "rimraf"
}

func (cmd *command) isDeletingVerb(word string) bool {
	if servicePrograms[cmd.Program] {
		return strongVerbs[word] || weakVerbs[word] || serviceVerbs[word]
	}
	isOwnProgram := strings.Contains(cmd.Path, "/") && !strings.Contains(cmd.Path, "/bin/")
	return strongVerbs[word] || weakVerbs[word] && !isOwnProgram
}

// readSubcommands looks for a deleting verb among the first operands, as in "secret delete", "delete-secret" and "secrets:delete".
func (cmd *command) readSubcommands() (noun string, isFound bool) {
	if cmd.hasOwnRules() {
		return "", false
	}
	if strings.HasPrefix(cmd.Program, "remove-") {
		return cmd.readCmdletName()
	}
	remaining := 3
	if servicePrograms[cmd.Program] {
		remaining = 6
	}
	hasSubcommand := false
	for i, o := range cmd.operands {
		if o.mayBeValue && hasSubcommand { // Between subcommands, an unknown option nearly always has a value.
			continue
		}
		hasSubcommand = !o.mayBeValue
		if !isSubcommand(o.text) {
			if o.mayBeValue {
				continue
			}
			break
		}
		words := splitJoinedName(o.text)
		endsSearch := otherVerbs[words[0]] && (len(words) == 1 || !strings.Contains(o.text, ":"))
		if endsSearch && !o.mayBeValue && !cmd.isNounHere(i, words[0]) || i == 0 && localSubcommands[o.text] || remaining == 0 {
			break
		}
		verb := slices.IndexFunc(words, cmd.isDeletingVerb)
		if verb >= 0 && !endsSearch {
			return cmd.nameDeleted(i, words, verb, noun)
		}
		if !o.mayBeValue || noun == "" {
			noun = words[len(words)-1]
		}
		if !o.mayBeValue {
			remaining--
		}
		if o.position == 0 && len(cmd.Args) > 2 && cmd.isVerbOption(cmd.Args[1]) {
			return findDeletedNoun(splitJoinedName(cmd.Args[1])), true
		}
	}
	return "", false
}

// isVerbOption reports whether an argument is a deleting subcommand with one dash, as in "hdfs dfs -rm".
func (cmd *command) isVerbOption(arg string) bool {
	if !isOption(arg) || !isSubcommand(arg[1:]) || strings.ContainsAny(arg[1:], "-_") {
		return false
	}
	return arg == "-rmr" || cmd.isDeletingVerb(splitJoinedName(arg)[0])
}

// isNounHere reports whether a word such as deploy names a service or a group of subcommands, as in "aws deploy delete-application".
func (cmd *command) isNounHere(i int, word string) bool {
	if word == "run" {
		return i == 0 && (cmd.Program == "gcloud" || cmd.Program == "gh")
	}
	if i > 0 && cmd.operands[i].text == "deploy" && deployedThings[cmd.operands[i-1].text] {
		return false
	}
	return servicePrograms[cmd.Program] && (nounsToo[word] || word == "search" && cmd.Program == "az")
}

// nameDeleted returns the noun of the verb in operand i, and false if the deletion is a minor one.
func (cmd *command) nameDeleted(i int, words []string, verb int, previous string) (noun string, isFound bool) {
	subcommand := cmd.operands[i].text
	isOneObject := cmd.Program == "aws" && previous == "s3" && subcommand == "rm"
	if isOneObject || slices.ContainsFunc(minorEndings, func(ending string) bool { return strings.HasSuffix(subcommand, ending) }) {
		return "", false
	}
	switch {
	case !strongVerbs[words[verb]] && !weakVerbs[words[verb]]:
		return "", true
	case verb < len(words)-1:
		return words[len(words)-1], true
	case verb > 0:
		return words[verb-1], true
	case previous == "" && i+1 < len(cmd.operands):
		return cmd.operands[i+1].text, true
	}
	return previous, true
}

// isSubcommand reports whether a word can be a subcommand. A word with a dot is a file or a host, unless it ends as vm.destroy does.
func isSubcommand(word string) bool {
	if dot := strings.LastIndexByte(word, '.'); dot >= 0 && !strongVerbs[word[dot+1:]] && !weakVerbs[word[dot+1:]] {
		return false
	}
	return word != "" && len(word) <= 64 && 'a' <= word[0] && word[0] <= 'z' && !strings.ContainsAny(word, " \t\n/\\=@$") && !strings.HasSuffix(word, ":")
}

// deletes returns a test for commands that delete one of the things that a rule is about.
func deletes(rule string) func(*command) bool {
	return func(cmd *command) bool { return rulesByNoun[cmd.findDeletion().noun] == rule }
}

func hasDeletingVerb(cmd *command) bool {
	if cmd.Program == "kubectl" || cmd.Program == "oc" {
		return slices.ContainsFunc(listDeletedKinds(cmd), func(kind string) bool { return !routineKinds[kind] })
	}
	if cmd.findDeletion().isFound {
		return true
	}
	return servicePrograms[cmd.Program] && cmd.hasOption("--delete", "--purge", "--destroy", "--remove", "--delete-config", "--delete-offsets")
}

var (
	workloadKinds = regexp.MustCompile(`^` + workload + `$`)
	// routineKinds are deleted every day, and controllers or the next deployment create them again.
	routineKinds   = shell.NewNames("po pod pods job jobs cm configmap configmaps event events")
	kubectlOptions = shell.NewNames("-n --namespace -l --selector --context --kubeconfig --cluster --field-selector --grace-period --timeout -o -f -k")
)

// listDeletedKinds returns the kinds of objects that kubectl delete names.
func listDeletedKinds(cmd *command) (kinds []string) {
	operands, _ := cmd.listAfter("delete")
	for _, o := range operands {
		if kubectlOptions[cmd.Args[o.position-1]] {
			continue
		}
		kind, _, hasName := strings.Cut(strings.ToLower(o.text), "/")
		if (hasName || kinds == nil) && !strings.HasPrefix(kind, "$") {
			kinds = append(kinds, strings.Split(kind, ",")...)
		}
	}
	return kinds
}

func deletesWorkload(cmd *command) bool {
	_, isDeletion := cmd.listAfter("delete")
	return isDeletion && (cmd.hasOption("--all", "--filename", "--kustomize") || cmd.findValue("-f", "-k") != "" ||
		slices.ContainsFunc(listDeletedKinds(cmd), workloadKinds.MatchString))
}

var resetTask = regexp.MustCompile(`(?i)(?:^|[:_-])(?:(?:db|database|schema|migrate|migrations?|pg):` +
	`(?:drop|reset|purge|wipe|fresh|refresh|nuke|truncate(?:_all)?|schema:load|seed:replant|undo:all)\b|ecto\.(?:drop|reset)$|flyway:?clean$)`)

// runsResetTask reports whether any program runs a task such as db:reset.
func runsResetTask(cmd *command) bool {
	if cmd.hasResetSubcommand() {
		return true
	}
	return cmd.Program != "git" && slices.ContainsFunc(cmd.operands, func(o operand) bool {
		isCandidate := strings.Contains(o.text, ":") || strings.HasPrefix(o.text, "ecto.") || strings.HasPrefix(o.text, "flyway")
		return isCandidate && !strings.ContainsAny(o.text, " \n/") && resetTask.MatchString(o.text)
	})
}

// resetSubcommands are the ways to join "reset" and "database", without their separators.
var resetSubcommands = shell.NewNames("dbreset databasereset resetdb resetdatabase")

// hasResetSubcommand reports whether the command's subcommand is one such as "db reset", reset-db or resetdb.
func (cmd *command) hasResetSubcommand() bool {
	if cmd.hasOwnRules() {
		return false
	}
	for i, o := range cmd.operands {
		isPair := i+1 < len(cmd.operands) && resetSubcommands[o.text+cmd.operands[i+1].text]
		if isPair || !o.mayBeValue {
			return isPair || isSubcommand(o.text) && resetSubcommands[strings.Join(splitName(o.text), "")]
		}
	}
	return false
}

var recordDeletion = regexp.MustCompile(`(?im)^\s*(?:update\s+)?del(?:ete)?\s|"Action"\s*:\s*"DELETE"|\bAction=DELETE\b`)

func deletesRecords(cmd *command) bool {
	if cmd.Program == "aws" && !slices.Contains(cmd.Args, "change-resource-record-sets") {
		return false
	}
	return recordDeletion.MatchString(cmd.Input) || slices.ContainsFunc(cmd.Args, recordDeletion.MatchString)
}
