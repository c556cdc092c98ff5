package agentlog

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	"github.com/klauspost/compress/zstd"

	"andon/internal/lib/textfile"
	"andon/internal/lib/words"
)

const (
	maxRecord       = 64 << 20 // bytes of a line, or of a file that is one JSON document
	maxDecompressed = 1 << 30  // bytes of one compressed file
	maxWindow       = 128 << 20

	// A file is not a log if so many lines, or maxRecord bytes, do not tell its agent.
	maxUnknownLines = 1000

	linesPerProgress = 1024
)

const unknownFile = "It is not a session log of Claude Code, Codex or Gemini CLI."

var zstdMagic = []byte{0x28, 0xb5, 0x2f, 0xfd}

// readFile reads one log. Unless it has read everything, it returns the reason for a Skip.
func (s *scanner) readFile(ctx context.Context, file logFile) (reason string) {
	content, err := openRegular(file.path)
	if err != nil {
		return describeError(err)
	}
	defer content.Close()
	if content.Size() == 0 {
		return "It is empty."
	}
	magic := make([]byte, len(zstdMagic))
	_, err = content.ReadAt(magic, 0)
	if err != nil || !bytes.Equal(magic, zstdMagic) {
		return s.newLog(file).read(ctx, content)
	}
	decoder, err := zstd.NewReader(content, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow))
	if err != nil {
		return describeError(err)
	}
	defer decoder.Close()
	limited := &io.LimitedReader{R: decoder, N: maxDecompressed + 1}
	reason = s.newLog(file).read(ctx, limited)
	if limited.N == 0 {
		return fmt.Sprintf("Only its first %d GiB were decompressed.", maxDecompressed>>30)
	}
	return reason
}

// regularFile reads the bytes that a file had when it was opened, so a log that keeps growing has an end.
type regularFile struct {
	*io.SectionReader
	io.Closer
}

// openRegular does not wait if the path has become a pipe.
func openRegular(path string) (*regularFile, error) {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	info, err := file.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = errors.New("it is not a regular file")
	}
	if err != nil {
		file.Close()
		return nil, err
	}
	return &regularFile{io.NewSectionReader(file, 0, info.Size()), file}, nil
}

// read reads a log's records. Unless it has read them all, it returns the reason for a Skip.
func (l *sessionLog) read(ctx context.Context, content io.Reader) (reason string) {
	input := bufio.NewReaderSize(textfile.NewLenientReader(content), 64<<10)
	var reader recordReader = &lineReader{input: input}
	unit := "line"
	if startsWithList(input) {
		reader = newListReader(input)
		unit = "record"
	}
	defer l.reportUnknown()
	var records, damaged, oversized int64
	for count := 1; ctx.Err() == nil; count++ {
		if l.agent == "" && (count > maxUnknownLines || reader.bytesRead() > maxRecord) {
			return unknownFile
		}
		if count%linesPerProgress == 0 {
			l.scanner.showProgress()
		}
		record, err := reader.next()
		if err == io.EOF {
			break
		}
		switch {
		case errors.Is(err, errTooLong) && l.agent == "":
			return fmt.Sprintf("It begins with a line or a JSON document of more than %d MiB.", maxRecord>>20)
		case errors.Is(err, errTooLong):
			oversized++
		case err != nil:
			return describeError(err)
		case len(record) == 0:
			continue
		case !l.addRecord(record):
			damaged++
		case l.isPostponed:
			l.scanner.postponed = append(l.scanner.postponed, l.file)
			return ""
		}
		records++
	}
	switch {
	case l.agent == "" && damaged > 0:
		return "It is damaged, or not a session log of Claude Code, Codex or Gemini CLI."
	case l.agent == "":
		return unknownFile
	case oversized > 0:
		return fmt.Sprintf("Andon could not read %s of its %s, because of damage or a length over %d MiB.",
			words.Number(damaged+oversized), words.Plural(records, unit), maxRecord>>20)
	case damaged > 0:
		return fmt.Sprintf("Andon could not read %s of its %s.", words.Number(damaged), words.Plural(records, unit))
	}
	return ""
}

var errTooLong = errors.New("the record is too long")

// recordReader splits a file into records.
type recordReader interface {
	// next returns the next record, which may be empty and is valid until the next call. It returns io.EOF at the end.
	next() ([]byte, error)
	// bytesRead returns how much of the file the records so far have taken.
	bytesRead() int64
}

// lineReader splits a file into lines. A file whose first line is "{" is one indented JSON document instead.
type lineReader struct {
	input     *bufio.Reader
	record    []byte
	offset    int64 // bytes that have been read
	hasRecord bool  // next has returned more than blank lines
}

// bytesRead implements recordReader.
func (r *lineReader) bytesRead() int64 { return r.offset }

// next returns the next record, which is empty for a blank line and valid until the next call. It passes over a record
// that is too long, and returns errTooLong.
func (r *lineReader) next() ([]byte, error) {
	r.record = r.record[:0]
	err := r.appendLine()
	if err == nil && !r.hasRecord && string(bytes.TrimSpace(r.record)) == "{" {
		for err == nil {
			err = r.appendLine()
		}
	}
	if err == io.EOF && len(r.record) > 0 {
		err = nil
	}
	record := bytes.TrimSpace(r.record)
	r.hasRecord = r.hasRecord || len(record) > 0
	return record, err
}

func (r *lineReader) appendLine() error {
	isTooLong := false
	for {
		piece, err := r.input.ReadSlice('\n')
		r.offset += int64(len(piece))
		isTooLong = isTooLong || len(r.record)+len(piece) > maxRecord
		if !isTooLong {
			r.record = append(r.record, piece...)
		}
		switch {
		case isTooLong && (err == nil || err == io.EOF || !r.hasRecord): // The rest of an unknown file may be huge.
			return errTooLong
		case err != bufio.ErrBufferFull:
			return err
		}
	}
}
