#include "textflag.h"

#define BROADCAST(word, to) MOVQ $word, AX; VMOVQ AX, X0; VPBROADCASTQ X0, to

// MOVEUP shifts the bits of Y0 that a mask selects.
#define MOVEUP(mask, by) VPAND mask, Y0, Y1; VPXOR Y1, Y0, Y0; VPSLLQ $by, Y1, Y1; VPOR Y1, Y0, Y0

// func floatsAVX2(out []byte, times []int64, values []float64)
TEXT ·floatsAVX2(SB), NOSPLIT, $0-72
	MOVQ out_base+0(FP), DI
	MOVQ times_base+24(FP), SI
	MOVQ times_len+32(FP), CX
	MOVQ values_base+48(FP), DX
	BROADCAST(0x0003fff000000000, Y4)
	BROADCAST(0x0000000fffc00000, Y5)
	BROADCAST(0x003f803f803f8000, Y6)
	BROADCAST(0x0000808080808001, Y7)

four:
	VPERMQ      $0xd8, (SI), Y0 // rows 0, 2, 1, 3, as the unpacking needs them
	VPERMQ      $0xd8, (DX), Y2
	VPSLLQ      $9, Y0, Y0      // zigzag, and a byte for the kind
	MOVEUP(Y4, 4)
	MOVEUP(Y5, 2)
	MOVEUP(Y6, 1)
	VPOR        Y7, Y0, Y0
	VPUNPCKLQDQ Y2, Y0, Y1
	VPUNPCKHQDQ Y2, Y0, Y3
	VMOVDQU     Y1, (DI)
	VMOVDQU     Y3, 32(DI)
	ADDQ        $32, SI
	ADDQ        $32, DX
	ADDQ        $64, DI
	SUBQ        $4, CX
	JGT         four
	VZEROUPPER
	RET
