package ready

import (
	"path"
	"slices"
	"strings"

	"andon/internal/lib/shell"
)

// isInScratchRepository reports whether git works in a temporary folder on the agent's machine.
func (cmd *command) isInScratchRepository() bool {
	folder := cmd.Folder
	if len(cmd.Args) > 1 && cmd.Args[0] == "-C" {
		folder = shell.Resolve(folder, cmd.Args[1])
	}
	return !cmd.hasOption("--git-dir", "--work-tree") && cmd.isScratch(normalizePath(".", folder))
}

// sourceFolders are names that almost always belong to a folder, which a path does not show unless it ends with a slash.
var sourceFolders = shell.NewNames("src lib app apps packages internal pkg cmd docs test tests")

// discardsFolder reports whether git checkout or git restore overwrites the files of a whole folder.
func discardsFolder(cmd *command) bool {
	paths, isRestore := cmd.listAfter("restore")
	if isRestore && cmd.hasOption("-S", "--staged") && !cmd.hasOption("-W", "--worktree") {
		return false
	}
	firstPath := 0
	if !isRestore {
		paths, _ = cmd.listAfter("checkout")
		firstPath = slices.Index(cmd.Args, "--") // Before it, a name may be a branch.
	}
	return !cmd.hasOption("-p", "--patch") && slices.ContainsFunc(paths, func(o operand) bool {
		base := path.Base(o.text)
		isNamedFolder := firstPath >= 0 && o.position > firstPath && !o.mayBeValue && sourceFolders[base]
		isProject := shell.IsRooted(o.text) && normalizePath(".", o.text) == cmd.getProject()
		return o.text != "" && (strings.HasSuffix(o.text, "/") || base == "." || base == ".." || base == "*" || base == "**" || isNamedFolder || isProject)
	})
}

var forceWorktreeRemoval = parseForm([]string{"worktree", "remove", "-f|--force"})

func removesWorktree(cmd *command) bool {
	return forceWorktreeRemoval.matches(cmd) && !cmd.isScratch(normalizePath(cmd.Folder, cmd.operands[len(cmd.operands)-1].text))
}

func prunesNow(cmd *command) bool {
	_, collects := cmd.listAfter("gc")
	return collects && (slices.Contains(cmd.options, "--prune=now") || slices.Contains(cmd.options, "--prune=all"))
}
