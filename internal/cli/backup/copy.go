package backup

import (
	"context"
	"time"

	"andon/internal/app/config"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
)

// Backup writes a backup of an installation to a new file, as andon backups create does, and describes it.
func Backup(ctx context.Context, t *term.Command, conf *config.Config, file string) (string, error) {
	m, err := (&command{t}).newWriter(conf).write(ctx, file, false)
	return words.Plural(int64(m.Files), "file") + ", " + term.Size(m.Bytes), err
}

// Unpack verifies a backup and restores it into an empty folder, as andon backups restore does, but without
// newer orders of gateways. It returns when the backup was taken.
func Unpack(ctx context.Context, t *term.Command, file, dir string) (time.Time, error) {
	m, err := readBackupHead(file)
	if err != nil {
		return time.Time{}, err
	}
	return m.TakenAt, unpack(ctx, file, dir, m, &oldGateways{}, t.Now(), (&command{t}).sign("restore"))
}
