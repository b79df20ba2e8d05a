/** The part of `bcrypt-pbkdf` that we use; the package has no types. */
declare module 'bcrypt-pbkdf' {
  const bcrypt: {
    /** Fills `key`. Returns 0, or -1 for an empty passphrase or salt. */
    pbkdf(
      passphrase: Uint8Array,
      passphraseBytes: number,
      salt: Uint8Array,
      saltBytes: number,
      key: Uint8Array,
      keyBytes: number,
      rounds: number,
    ): number;
  };
  export default bcrypt;
}
