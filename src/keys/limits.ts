/**
 * A replica's scan page, or a scan reply, ends once it has this many bytes; its last key may add 64 KiB. Two pages of
 * 450 short keys are read and merged in 0.15 ms.
 */
export const SCAN_PAGE_BYTES: number = 16 * 1024;
