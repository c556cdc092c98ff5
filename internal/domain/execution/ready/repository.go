package ready

import (
	"path"
	"strings"

	"andon/internal/lib/shell"
)

var (
	// workspaceFolders hold the packages of a monorepo.
	workspaceFolders = shell.NewNames("packages crates")
	// weakWorkspaceFolders often do so too, but servers and homes use the same names for unrelated projects.
	weakWorkspaceFolders = shell.NewNames("apps services libs")
	// collectionFolders hold unrelated projects or personal files if they are directly in a home.
	collectionFolders = shell.NewNames("code desktop dev developer documents downloads dropbox git github onedrive projects repos source src work workspace")
)

// repository says how far the project reaches beyond the working folder. Its paths are normalized ancestors of that
// folder, and are empty if there is no such ancestor.
type repository struct {
	start       string // where the session started
	guessedRoot string // the parent of a workspace folder
}

// getRepository returns what is known about the repository around the working folder.
func (cmd *command) getRepository() *repository {
	if cmd.repository != nil {
		return cmd.repository
	}
	cmd.repository = &repository{}
	project := cmd.getProject()
	if cmd.IsOtherHost || !isKnownPath(project) {
		return cmd.repository
	}
	start := normalizePath(".", cmd.start)
	if isWithin(project, start) && mayBeRepository(start) {
		cmd.repository.start = start
	}
	cmd.repository.guessedRoot = guessRoot(project)
	return cmd.repository
}

// mayBeRepository reports whether a normalized folder is specific enough to be the root of one project.
func mayBeRepository(folder string) bool {
	if !isKnownPath(folder) || folder == "~" || folder == "/home" || folder == "/users" {
		return false
	}
	parent := path.Dir(folder)
	isCollection := parent == "~" && collectionFolders[path.Base(folder)]
	return !isCollection && !mountFolders[parent] && !systemPath.MatchString(folder)
}

// guessRoot returns the parent of the outermost workspace folder above a normalized working folder, or "".
func guessRoot(project string) string {
	isInHome := strings.HasPrefix(project, "~/")
	segments := strings.Split(project, "/")
	for i, segment := range segments[:len(segments)-1] {
		isDeepInHome := isInHome && i > 2
		isWorkspace := workspaceFolders[segment] || isDeepInHome && weakWorkspaceFolders[segment]
		if !isWorkspace {
			continue
		}
		root := strings.Join(segments[:i], "/")
		if mayBeRepository(root) {
			return root
		}
	}
	return ""
}

// isElsewhereInRepository reports whether a normalized path is outside the working folder, but belongs to the same
// project. It is false for Git's own data, and for any path that may contain the working folder.
func (cmd *command) isElsewhereInRepository(name string) bool {
	project := cmd.getProject()
	if isWithin(name, project) || isWithin(project, name) || strings.Contains(name+"/", "/.git/") {
		return false
	}
	isPattern := strings.ContainsAny(path.Base(name), "*?[{$%")
	if isPattern && isWithin(project, path.Dir(name)) { // It may expand to .git or to an ancestor of the working folder.
		return false
	}
	known := cmd.getRepository()
	if known.start != "" && isWithin(name, known.start) {
		return true
	}
	return known.guessedRoot != "" && isInsidePackage(name, known.guessedRoot)
}

// isInsidePackage reports whether a normalized path is below a package in one of a root's workspace folders. A whole
// package does not count, because it is a separate project if the root was guessed wrongly.
func isInsidePackage(name, root string) bool {
	relative, isBelowRoot := strings.CutPrefix(name, root+"/")
	workspace, rest, _ := strings.Cut(relative, "/")
	isWorkspace := workspaceFolders[workspace] || weakWorkspaceFolders[workspace]
	return isBelowRoot && isWorkspace && strings.Contains(rest, "/")
}
