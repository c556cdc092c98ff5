package term

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"andon/internal/app/config"
	"andon/internal/lib/words"
)

// EndsEarly reports whether err means that the input is truncated.
func EndsEarly(err error) bool { return errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) }

// Incomplete returns an error for a truncated file that Andon wrote. do is the hint.
func Incomplete[P Printable](file, why string, do P) error {
	return WithHint(fmt.Errorf("the file %s is incomplete: %s", file, why), do)
}

// IfMissing adds a hint to an error that says that a file does not exist. from is a sentence that says how to get
// the file. Other errors are returned as they are.
func IfMissing[P Printable](err error, from P) error {
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if text, ok := any(from).(string); ok {
		return WithHint(err, "Check the path. "+words.Sentence(text))
	}
	return WithHint(err, Textf("Check the path. %s", from))
}

// folderHint returns a hint if err says that this user may not use a file of the data folder, or that
// the data folder is missing while a package has one; else "".
func folderHint(c *Command, err error) string {
	var file *fs.PathError
	if !errors.As(err, &file) {
		return ""
	}
	denied := errors.Is(err, fs.ErrPermission)
	if denied && outOfReach(file.Path) {
		return "Your user account cannot open the current folder. Use absolute paths, and name the data folder. For the installed package, add --data " + packagedData
	}
	if denied && partOf(packagedData, file.Path) != "" && !isImage() {
		return "The folder " + packagedData + " belongs to the service's user, so run this command with sudo --user=andon. If you already did, the files may belong to root. To fix that, run: sudo chown -R andon: " + packagedHome
	}
	conf, unknown := c.Installation(valueOf(c.Args, "--config"), valueOf(c.Args, "--data"))
	if unknown != nil {
		return ""
	}
	part := partOf(conf.Data, file.Path)
	if denied && part != "" && isImage() {
		return asContainerUser
	}
	if denied && part != "" {
		return "Run this command as the user that Andon runs as. If you already did, the files may belong to root. To fix that, run: sudo chown -R USER: " + part
	}
	if _, gone := statPath(conf.Data); part != "" && errors.Is(gone, fs.ErrNotExist) && packaged() && takesData(c) {
		return OrPackagedData("The data folder " + conf.Data + " does not exist.")
	}
	return ""
}

// takesData reports whether the command has the flag --data.
func takesData(c *Command) bool {
	if c.root == nil {
		return false
	}
	cmd, _, err := c.root.Find(c.Args)
	return err == nil && cmd.Flags().Lookup("data") != nil
}

// partOf returns the data folder if a path is in it, the path if it is a file beside it such as
// data.erasures, and else "".
func partOf(dir, path string) string {
	dir, path = filepath.Clean(dir), filepath.Clean(path)
	switch {
	case strings.HasPrefix(path, dir+"."):
		return path
	case path == dir, strings.HasPrefix(path, dir+string(filepath.Separator)):
		return dir
	}
	return ""
}

// Size returns a number of bytes in kB or MB.
func Size(n int64) string {
	if n < 1e6 {
		return fmt.Sprintf("%d kB", (n+999)/1000)
	}
	return fmt.Sprintf("%.1f MB", float64(n)/1e6)
}

// WhereKey says how to get the ledger's public key, for IfMissing.
const WhereKey = "the public key is the file ledger.pub in the control plane's data folder"

// ifExists adds the fix to the error about a file that is not overwritten.
func ifExists(err error) error {
	if errors.Is(err, fs.ErrExist) {
		return WithHint(err, "Andon does not overwrite files. Choose another name, or delete the file first.")
	}
	return err
}

// WriteNew writes a new file. It is an error if the file exists.
func WriteNew(name string, data []byte) error {
	out, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return ifExists(err)
	}
	_, err = out.Write(data)
	if closed := out.Close(); err == nil {
		err = closed
	}
	if err != nil {
		os.Remove(name) // An incomplete file would keep the next attempt from succeeding.
	}
	return err
}

// CreateExport creates a private file. It is an error if the file exists.
func CreateExport(name string) (*os.File, error) {
	out, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, ifExists(fmt.Errorf("cannot write the export: %w", err))
	}
	return out, nil
}

// Save writes a new private file, or to standard output if the name is "" or "-". It leaves no
// incomplete file.
func (c *Command) Save(name string, write func(w io.Writer) error) error {
	if name == "" || name == "-" {
		return write(c.Stdout)
	}
	out, err := CreateExport(name)
	if err != nil {
		return err
	}
	if err = errors.Join(write(out), out.Close()); err != nil {
		return errors.Join(err, os.Remove(name))
	}
	if c.Output == "json" {
		return c.JSON(map[string]any{"file": name})
	}
	c.Printf("Exported to %s.\n", name)
	return nil
}

// DataHelp is the help of --data; DataDefault describes its default.
const (
	DataHelp    = "data folder " + DataDefault
	DataDefault = "(default: from --dev, ANDON_DATA or andon.yaml, otherwise ./andon-data)"
)

// Installation reads the configuration of this machine: that of --config, as given in file, or the
// one that andon serve would use here. data replaces its data folder; "" means that of --dev, if
// given. Environment variables that only the servers need, such as provider keys, may be missing.
func (c *Command) Installation(file, data string) (*config.Config, error) {
	o := config.Options{File: file, Flags: map[string]string{}, Names: map[string]string{}, Lookup: c.Lookup, KeepUnset: true}
	if data = cmp.Or(data, c.dev); data != "" {
		o.Flags["data"], o.Names["data"] = data, "--data"
	}
	conf, err := config.Load(o)
	if err == nil && data == "" && strings.Contains(conf.Data, "${") {
		err = fmt.Errorf("the path of the data folder, %s, uses an environment variable that is not set", conf.Data)
	}
	if err != nil {
		return nil, Usagef(OrPackagedData("Name the data folder with --data FOLDER."), "%v", err)
	}
	return conf, nil
}

// DataDir returns the data folder that a command works on: --data, as given, or --dev, or
// ANDON_DATA, or that of the configuration.
func (c *Command) DataDir(data string) (string, error) {
	if dir := cmp.Or(data, c.dev, c.Getenv("ANDON_DATA")); dir != "" {
		return dir, nil
	}
	conf, err := c.Installation("", "")
	if err != nil {
		return "", err
	}
	return conf.Data, nil
}
