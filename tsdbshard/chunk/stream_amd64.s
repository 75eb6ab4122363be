#include "go_asm.h"
#include "textflag.h"

// AX has the complement of the next bits, so LZCNT counts the ones of a prefix. A short code with n ones
// has 4n+1 bits. Only these three instructions lie between one code and the next: LZCNT, LEA and SHLX.
//
// R8 is the position in bits at which AX was filled, and R9 counts the bits since. R10 is the offset from
// the end of out. R11 is the change, and R12 has the bits of all counts.

// ADVANCE applies the number in DX to a bucket.
#define ADVANCE \
	ADDQ       DX, R11;                     \
	MOVQ       trend_step(BX)(R10*2), DX;   \
	ADDQ       R11, DX;                     \
	MOVQ       DX, trend_step(BX)(R10*2);   \
	ADDQ       trend_value(BX)(R10*2), DX;  \
	MOVQ       DX, trend_value(BX)(R10*2);  \
	ORQ        DX, R12;                     \
	VCVTSI2SDQ DX, X1, X0;                  \
	VMOVSD     X0, (DI)(R10*1);             \
	ADDQ       $8, R10;                     \
	JZ         done

#define SHORT \
	LZCNTQ  AX, CX;                         \
	CMPL    CX, $3;                         \
	JA      long;                           \
	MOVQ    AX, DX;                         \
	LEAL    1(CX*4), CX;                    \
	SHLXQ   CX, AX, AX;                     \
	ADDQ    CX, R9;                         \
	SHRQ    $(64-const_shortCodeBits), DX;  \
	MOVWQSX (R13)(DX*2), DX;                \
	ADVANCE

// LOCATE sets DX and CX to the current byte and bit. It stops unless 16 bytes are left.
#define LOCATE \
	ADDQ R9, R8;          \
	XORL R9, R9;          \
	MOVQ R8, DX;          \
	SHRQ $3, DX;          \
	CMPQ DX, last-8(SP);  \
	JGT  done;            \
	MOVL R8, CX;          \
	ANDL $7, CX

// LOAD reads the complement of 8 bytes.
#define LOAD(offset, to) \
	MOVQ   offset(SI)(DX*1), to; \
	BSWAPQ to;                   \
	NOTQ   to

TEXT ·readBucketsBMI2(SB), NOSPLIT, $8-64
	MOVQ  r+0(FP), AX
	MOVQ  msbReader_src(AX), SI
	MOVQ  (msbReader_src+8)(AX), DX
	SUBQ  $16, DX
	MOVQ  DX, last-8(SP)
	MOVQ  msbReader_at(AX), R8
	MOVQ  out_base+8(FP), DI
	MOVQ  out_len+16(FP), R10
	MOVQ  buckets+32(FP), BX
	SHLQ  $3, R10
	ADDQ  R10, DI
	LEAQ  (BX)(R10*2), BX
	NEGQ  R10
	LEAQ  ·shortValues(SB), R13
	XORL  R9, R9
	XORL  R11, R11
	XORL  R12, R12
	VPXOR X1, X1, X1

fill:
	LOCATE
	LOAD(0, AX)
	LOAD(8, R14)
	SHLQ CX, R14, AX

four:
	SHLXQ CX, R14, R14 // at least 57 bits after those of AX
	SHORT
	SHORT
	SHORT
	SHORT
	MOVQ  R9, CX
	NEGQ  CX
	SHRXQ CX, R14, R14
	ORQ   R14, AX
	LOCATE
	LOAD(8, R14)
	JMP   four

long:
	CMPL  CX, $6
	JA    done
	LEAL  1(CX), R14            // the length of the prefix
	LOCATE
	LOAD(0, AX)
	NOTQ  AX
	ADDL  R14, CX
	SHLXQ CX, AX, AX
	LEAQ  ·varbitWidths(SB), DX
	MOVQ  -8(DX)(R14*8), CX
	LEAQ  (R14)(CX*1), R9

	// The negated number is in two's complement.
	NEGQ  CX
	SHRXQ CX, AX, DX
	NEGQ  DX
	SHLXQ CX, DX, DX
	SARXQ CX, DX, DX
	NEGQ  DX
	ADVANCE
	JMP   fill

done:
	ADDQ R9, R8
	MOVQ r+0(FP), AX
	MOVQ R8, msbReader_at(AX)
	MOVQ seen+40(FP), AX
	ORQ  R12, (AX)
	SARQ $3, R10
	ADDQ out_len+16(FP), R10
	MOVQ R10, n+48(FP)
	MOVQ R11, change+56(FP)
	RET
