/** Code of others that a package has compiled into a binary, without its notice. */
export interface CompiledPart {
  readonly name: string;
  /** SPDX name. Where its authors offer several licences, the one that MemDB takes. */
  readonly license: 'MIT' | 'ISC';
  readonly holders: readonly string[];
  /** Its package URL without a version. Default: the Rust crate of this name. */
  readonly purl?: string;
  /** Its "vendor:product" in the National Vulnerability Database, which knows no package URLs. */
  readonly cpe?: string;
}

const RUST_DEVELOPERS = 'The Rust Project Developers';
const mit = (name: string, ...holders: string[]): CompiledPart => ({ name, license: 'MIT', holders });

/** By package. The test of the notices compares the Rust crates with those that the binary names. */
export const COMPILED_PARTS: Readonly<Record<string, readonly CompiledPart[] | undefined>> = {
  'wasmoon-lua5.1': [
    { ...mit('Lua 5.1', '1994-2012 Lua.org, PUC-Rio'), purl: 'pkg:generic/lua', cpe: 'lua:lua' },
    { ...mit('Emscripten', '2010-2014 Emscripten authors'), purl: 'pkg:github/emscripten-core/emscripten' },
    { ...mit('musl', '2005-2020 Rich Felker, et al.'), purl: 'pkg:generic/musl', cpe: 'musl-libc:musl' },
  ],
  'lz4-napi': [
    { ...mit('Rust standard library', RUST_DEVELOPERS), purl: 'pkg:github/rust-lang/rust', cpe: 'rust-lang:rust' },
    mit('addr2line', '2016-2018 The gimli Developers'),
    mit('gimli', `2015 ${RUST_DEVELOPERS}`),
    mit('hashbrown', "2016 Amanieu d'Antras"),
    { name: 'libloading', license: 'ISC', holders: ['2025 Simonas Kazlauskas'] },
    mit('lz4_flex', '2020 Pascal Seitz'),
    mit('memchr', '2015 Andrew Gallant'),
    {
      ...mit('mimalloc', '2018-2025 Microsoft Corporation, Daan Leijen', '2019 Octavian Oncescu'),
      purl: 'pkg:github/microsoft/mimalloc',
    },
    mit(
      'miniz_oxide',
      '2013-2014 RAD Game Tools and Valve Software',
      '2010-2014 Rich Geldreich and Tenacious Software LLC',
      '2017 Frommi',
      '2017-2024 oyvindln',
    ),
    mit('napi', '2020 LongYinan', '2018 GitHub'),
    mit('napi-sys', '2020 LongYinan', '2018 GitHub'),
    mit('rustc-demangle', '2014 Alex Crichton'),
    mit('rustc-hash', RUST_DEVELOPERS),
    mit('twox-hash', '2015 Jake Goulding'),
  ],
};
