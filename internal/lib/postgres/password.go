package postgres

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"github.com/jackc/pgpassfile"
	"github.com/jackc/pgx/v5/pgconn"

	"andon/internal/lib/bounded"
	"andon/internal/lib/keyfile"
	"andon/internal/lib/textfile"
)

const (
	maxPasswordFileSize = 1 << 20
	invalidPasswordCode = "28P01"
)

// passwordFile gives each new connection the password that a file has at that moment. If the server refuses it, the next
// connection uses the last accepted one, so the file and the server can change in either order.
//
// A nil passwordFile stands for a password that comes from elsewhere, and never changes.
type passwordFile struct {
	path                       string
	host, port, database, user string // as the lines of the file name them
	mayBeBare                  bool   // The file may contain only a password, instead of the lines of a .pgpass file.
	log                        *slog.Logger

	mu       sync.Mutex
	latest   string // the last password that was found in the file
	accepted string // the last password that the server has accepted
	refused  string // latest, if the server has refused it more recently than accepted
	reported string // the last password whose refusal was logged
	trouble  string // why the last reading has failed
}

// findPasswordFile returns the file that has conn's password or may get one later. It returns nil if the driver has
// found another password elsewhere.
func findPasswordFile(address string, conn *pgconn.Config) *passwordFile {
	f := &passwordFile{
		path:     cmp.Or(findOption(address, "passfile"), os.Getenv("PGPASSFILE")),
		host:     conn.Host,
		port:     strconv.Itoa(int(conn.Port)),
		database: conn.Database,
		user:     conn.User,
		log:      cmp.Or(keyfile.Log.Load(), slog.Default()),
	}
	f.mayBeBare = f.path != ""
	if home, err := os.UserHomeDir(); err == nil && f.path == "" {
		f.path = filepath.Join(home, ".pgpass")
	}
	if network, _ := pgconn.NetworkAddress(conn.Host, conn.Port); network == "unix" {
		f.host = "localhost"
	}
	f.refreshLocked()
	isOverridden := conn.Password != "" && conn.Password != f.latest // by the URL, PGPASSWORD or a service file
	if f.path == "" || isOverridden {
		return nil
	}
	return f
}

// findOption returns the last value of an option in a URL's query, or "". As in psql, a plus sign is not a space.
func findOption(address, name string) (value string) {
	_, query, _ := strings.Cut(address, "?")
	for option := range strings.SplitSeq(query, "&") {
		if escaped, found := strings.CutPrefix(option, name+"="); found {
			value, _ = url.PathUnescape(escaped) // The driver has checked the URL.
		}
	}
	return value
}

// readLocked returns the file's password. No error contains a part of the file.
func (f *passwordFile) readLocked() (string, error) {
	if info, err := os.Stat(f.path); err == nil && !info.Mode().IsRegular() { // Opening a pipe could block forever.
		return "", fmt.Errorf("%s is not a regular file", f.path)
	}
	data, err := bounded.ReadFile(f.path, maxPasswordFileSize)
	if err != nil {
		return "", err
	}
	data, err = textfile.Decode(data)
	if err != nil {
		return "", fmt.Errorf("%s, %w", f.path, err)
	}
	data = bytes.TrimSpace(data)
	if len(data) == 0 {
		return "", fmt.Errorf("%s is empty", f.path)
	}
	lines, _ := pgpassfile.ParsePassfile(bytes.NewReader(data)) // A line that is too long ends the list.
	isBare := len(lines.Entries) == 0 && !bytes.ContainsAny(data, "\r\n")
	if f.mayBeBare && isBare { // If it is a half-written line instead, the server refuses it.
		return string(data), nil
	}
	password := lines.FindPassword(f.host, f.port, f.database, f.user)
	if password == "" {
		return "", fmt.Errorf("%s has no line for %s:%s:%s:%s with a password", f.path, f.host, f.port, f.database, f.user)
	}
	return password, nil
}

// refreshLocked reads the file, and keeps the latest password if that fails.
func (f *passwordFile) refreshLocked() {
	password, err := f.readLocked()
	if err == nil {
		f.latest = password
		f.trouble = ""
		return
	}
	if f.latest != "" && f.trouble != err.Error() {
		f.log.Error("cannot use PostgreSQL's password file, so the last password stays in use; repair the file before Andon restarts", "error", err)
	}
	f.trouble = err.Error()
}

// setPassword changes the configuration of one connection so that it uses the current password, and reports the result.
func (f *passwordFile) setPassword(conn *pgconn.Config) {
	if f == nil {
		return
	}
	password := f.choosePassword()
	conn.Password = password
	afterConnect, onError := conn.AfterConnect, conn.OnPgError
	conn.AfterConnect = func(ctx context.Context, c *pgconn.PgConn) error {
		f.noteAccepted(password)
		if afterConnect == nil {
			return nil
		}
		return afterConnect(ctx, c)
	}
	conn.OnPgError = func(c *pgconn.PgConn, err *pgconn.PgError) bool {
		if isWrongPassword(err) {
			f.noteRefused(password)
		}
		return onError(c, err)
	}
}

// isWrongPassword reports whether a server has refused a password. PgBouncer has no code of its own for that.
func isWrongPassword(err *pgconn.PgError) bool {
	return err.Code == invalidPasswordCode || err.Code == "08P01" && strings.Contains(err.Message, "authentication failed")
}

func (f *passwordFile) choosePassword() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.refreshLocked()
	if f.latest == f.refused && f.accepted != "" {
		return f.accepted
	}
	return f.latest
}

func (f *passwordFile) noteAccepted(password string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.accepted = password
}

func (f *passwordFile) noteRefused(password string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if password != f.latest {
		f.refused = ""
		return
	}
	f.refused = password
	if f.accepted != "" && f.accepted != password && f.reported != password {
		f.reported = password
		f.log.Warn("PostgreSQL refused the new password in the password file, so Andon also tries the previous one; "+
			"make the file and the server agree before Andon restarts", "file", f.path)
	}
}

// advise says what to do about a refused password.
func (f *passwordFile) advise() string {
	if f == nil {
		return "correct the user or the password in control.store or PGPASSWORD, and restart Andon; " +
			"to change passwords without a restart, remove the password there and set PGPASSFILE"
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	advice := "write the current password of user " + f.user + " to " + f.path + ", which Andon reads for each new connection"
	switch {
	case f.trouble == "":
		return advice
	case f.latest == "":
		return "Andon has no password (" + f.trouble + "); set PGPASSFILE or PGPASSWORD, or " + advice
	}
	return "Andon used its last password (" + f.trouble + "); " + advice
}
