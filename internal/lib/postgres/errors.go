package postgres

import (
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"andon/ledger"
)

// Errors to compare with errors.Is. Data of a newer release gives ledger.ErrNewerFormat.
var (
	ErrUnavailable       = errors.New("PostgreSQL is unavailable") // A later attempt may succeed.
	ErrWrongKey          = errors.New("control.store_key is not the key that this database was set up with; use the same key on every control plane")
	ErrOtherInstallation = errors.New("the database belongs to another installation of Andon; check control.store")
	ErrEmpty             = errors.New("the database has no data of Andon; check control.store")
	ErrTermEnded         = errors.New("this control plane is no longer the leader")
	ErrBehind            = errors.New("the database has lost recent writes, for example because a replica was promoted or a backup was restored")
)

var (
	errReadOnly   = errors.New("the database is read-only; name the primary server in control.store, or list all servers there")
	errPrivileges = errors.New("the database user lacks privileges; make it the owner of the database and of Andon's tables")
	errPassword   = errors.New("PostgreSQL refused the login, because the password is wrong")
	errDeposed    = errors.New("the database no longer names it as the leader")
	errCommitted  = errors.New("the write has already committed")
)

// errorsByCode translates SQLSTATE codes. Those that begin with AN come from the functions of the schema.
var errorsByCode = map[string]error{
	"AN001": errDeposed,
	"AN002": ErrBehind,
	"AN003": errCommitted,
	"AN004": ledger.ErrConflict,
	"42501": errPrivileges,
	"53100": ledger.ErrFull,
	"25006": fmt.Errorf("%w: %w", ErrUnavailable, errReadOnly),
	"28000": errors.New("PostgreSQL refused the login; check the user in control.store and the server's pg_hba.conf"),
	"3D000": errors.New("the database does not exist; create it, or correct its name in control.store"),
	"42704": errors.New("PostgreSQL does not know a name that it was sent; check the options in control.store, and remove those that are meant for other clients"),
	"3F000": errors.New("the database user has no schema for Andon's tables; check its privileges and its search_path"),
}

// transientClasses are the SQLSTATE classes for connections, deadlocks, resources, locks, and shutdowns or timeouts.
var transientClasses = []string{"08", "40", "53", "55", "57"}

// explainError is the function of that name, with advice that depends on where the password comes from.
func (db *DB) explainError(err error) error {
	err = explainError(err)
	if errors.Is(err, errPassword) {
		return fmt.Errorf("%w; %s", err, db.password.advise())
	}
	return err
}

// explainError translates an error of the driver.
func explainError(err error) error {
	refusal := findRefusal(err)
	refused := refusal != nil
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errReadOnly):
		return errorsByCode["25006"]
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Errorf("%w, because its certificate is not trusted; check the host name, and set PGSSLROOTCERT to the file of its certificate authority: %v", ErrUnavailable, err)
	case refused && isWrongPassword(refusal):
		return fmt.Errorf("%w (%s)", errPassword, refusal.Message)
	case refused && errorsByCode[refusal.Code] != nil:
		return fmt.Errorf("%w (%s)", errorsByCode[refusal.Code], refusal.Message)
	case refused && refusal.ConstraintName == "andon_personal_pkey":
		return fmt.Errorf("the personal data already belongs to another entry: %w", ledger.ErrInvalid)
	case refused && !slices.ContainsFunc(transientClasses, func(class string) bool { return strings.HasPrefix(refusal.Code, class) }):
		return err
	}
	return fmt.Errorf("%w; check that it is running and reachable: %s", ErrUnavailable, strings.Join(strings.Fields(err.Error()), " "))
}

// findRefusal returns the server's error, or nil if there is none. The driver tries each host with and without TLS,
// and pg_hba.conf may refuse one of these attempts although the other one fails for the reason that matters.
func findRefusal(err error) *pgconn.PgError {
	var found *pgconn.PgError
	switch err := err.(type) {
	case *pgconn.PgError:
		return err
	case interface{ Unwrap() error }:
		return findRefusal(err.Unwrap())
	case interface{ Unwrap() []error }:
		for _, attempt := range err.Unwrap() {
			refusal := findRefusal(attempt)
			if found == nil || refusal != nil && found.Code == "28000" {
				found = refusal
			}
		}
	}
	return found
}

// isRolledBack reports whether the server has answered that a transaction has failed. A fatal error does not
// count, because it can follow the commit, and neither does a connection error that a pooler reports.
func isRolledBack(err error) bool {
	refusal, ok := errors.AsType[*pgconn.PgError](err)
	return ok && refusal.SeverityUnlocalized == "ERROR" && !strings.HasPrefix(refusal.Code, "08")
}
