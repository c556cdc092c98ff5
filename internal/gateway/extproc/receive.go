package extproc

import (
	"cmp"
	"encoding/binary"

	"google.golang.org/grpc"
	"google.golang.org/grpc/mem"

	"andon/internal/gateway/budget"
	"andon/internal/gateway/intake"
)

// Envoy sends a request's body as one message, and gRPC's RecvMsg would allocate all of it twice before anyone could
// object. So this file reads that message from the transport: first its length, and the rest once the budget has room.
// Until then, flow control leaves the body with Envoy.

// transportStream is the part of gRPC's transport that RecvMsg uses. gRPC does not promise these methods, so the
// gateway's test of the budget behind Envoy fails if an upgrade removes them.
type transportStream interface {
	ReadMessageHeader(header []byte) error
	Read(n int) (mem.BufferSlice, error)
	RecvCompress() string
}

// readBytes is how much of a message is read at a time.
const readBytes = 1 << 20

// DrawOn makes a large body draw on the handler's claim until RoundTrip has answered Envoy.
func (s *Stream) DrawOn(claim *budget.Claim) { s.claim = claim }

// receiveWithinBudget receives the next message about the request.
func (s *Stream) receiveWithinBudget(m *message) error {
	transport, ok := grpc.ServerTransportStreamFromContext(s.rpc.Context()).(transportStream)
	if !ok || s.claim == nil || transport.RecvCompress() != "" && transport.RecvCompress() != "identity" {
		return s.rpc.RecvMsg(m)
	}
	header := s.messageHeader[:]
	if err := transport.ReadMessageHeader(header); err != nil {
		return err
	}
	length := int64(binary.BigEndian.Uint32(header[1:]))
	if header[0] != 0 || length > int64(s.cfg.MaxBody+messageRoom) {
		return cmp.Or(readMessage(transport, length, nil), errMalformed)
	}
	s.releaseContent() // In observability mode, a body has several messages.
	if length > maxChunk {
		if !s.claim.Grow(s.request.Context(), int(length)) {
			return cmp.Or(readMessage(transport, length, nil), intake.ErrOverloaded)
		}
		s.claimed = int(length)
	}
	data := make([]byte, length)
	if err := readMessage(transport, length, data); err != nil {
		return err
	}
	return m.decode(data)
}

// readMessage reads length bytes into data. If data is nil, it skips them in pieces that fit the stream's window.
func readMessage(transport transportStream, length int64, data []byte) error {
	pieceBytes := int64(readBytes)
	if data == nil {
		pieceBytes = maxChunk
	}
	for ; length > 0; length -= pieceBytes {
		piece, err := transport.Read(int(min(length, pieceBytes)))
		if err != nil {
			return err
		}
		data = data[piece.CopyTo(data):]
		piece.Free()
	}
	return nil
}

// releaseContent gives back the room of the last message.
func (s *Stream) releaseContent() {
	if s.claimed > 0 {
		s.claim.Shrink(s.claimed)
		s.claimed = 0
	}
}
