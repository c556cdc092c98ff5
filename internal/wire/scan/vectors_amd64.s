//go:build !purego

#include "go_asm.h"
#include "textflag.h"

DATA backslash<>(SB)/4, $0x5c5c5c5c
GLOBL backslash<>(SB), RODATA|NOPTR, $4

DATA quote<>(SB)/4, $0x22222222
GLOBL quote<>(SB), RODATA|NOPTR, $4

DATA lastControl<>(SB)/4, $0x1f1f1f1f
GLOBL lastControl<>(SB), RODATA|NOPTR, $4

// Each character that can follow a backslash is at the index of its low four bits. The quote and b would collide with r.
DATA escapable<>+0(SB)/8, $"..r.t.f."
DATA escapable<>+8(SB)/8, $"....\\.n/"
GLOBL escapable<>(SB), RODATA|NOPTR, $16

// CLASSIFY sets four registers to the masks of 32 bytes, in the order of the fields of blockClasses.
#define CLASSIFY(bytes, backslashes, specials, escapable, nonASCII) \
	VMOVDQU   bytes, Y0       \
	VPMOVMSKB Y0, nonASCII    \
	VPCMPEQB  Y0, Y4, Y1      \
	VPMOVMSKB Y1, backslashes \
	VPCMPEQB  Y0, Y5, Y1      \
	VPMINUB   Y0, Y6, Y2      \
	VPCMPEQB  Y0, Y2, Y2      \
	VPOR      Y1, Y2, Y2      \
	VPMOVMSKB Y2, specials    \
	VPSHUFB   Y0, Y7, Y2      \
	VPCMPEQB  Y0, Y2, Y2      \
	VPOR      Y1, Y2, Y2      \
	VPMOVMSKB Y2, escapable

// STORE joins the masks of the two halves of a block.
#define STORE(low, high, field) \
	SHLQ $32, high \
	ORQ  high, low \
	MOVQ low, field(DI)

// func classifyBlock(block *[blockSize]byte, c *blockClasses)
TEXT ·classifyBlock(SB), NOSPLIT, $0-16
	MOVQ           block+0(FP), SI
	MOVQ           c+8(FP), DI
	VPBROADCASTD   backslash<>(SB), Y4
	VPBROADCASTD   quote<>(SB), Y5
	VPBROADCASTD   lastControl<>(SB), Y6
	VBROADCASTI128 escapable<>(SB), Y7
	CLASSIFY(0(SI), AX, BX, CX, DX)
	CLASSIFY(32(SI), R8, R9, R10, R11)
	STORE(AX, R8, blockClasses_backslashes)
	STORE(BX, R9, blockClasses_specials)
	STORE(CX, R10, blockClasses_escapable)
	STORE(DX, R11, blockClasses_nonASCII)
	VZEROUPPER
	RET
