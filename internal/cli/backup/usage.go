package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"andon/internal/lib/usagetable"
)

// writeUsage writes a consistent copy of the usage table in a file, if that exists. scratch is a temporary file's name.
func (b *backupWriter) writeUsage(ctx context.Context, file, scratch string) error {
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	defer os.Remove(scratch)
	b.progress(b.bytes, filepath.Base(file))
	if err := usagetable.CopyFile(ctx, file, scratch); err != nil {
		return fmt.Errorf("cannot copy the usage table %s: %w", file, err)
	}
	return b.file(scratch, backupData+filepath.Base(file), 0o600)
}
