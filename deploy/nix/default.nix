# The Nix package of wn, with its workers and anchors: nix-build deploy/nix
# In a NixOS configuration: pkgs.callPackage ./wn/deploy/nix { nodejs = pkgs.nodejs_26; }
# It needs only Node.js from nixpkgs. All hashes come from package-lock.json, so an update of the
# dependencies needs no change here.
{
  nodejs ? (import <nixpkgs> { }).nodejs_26,
  system ? nodejs.system or builtins.currentSystem,
}:

let
  inherit (builtins) attrNames elem elemAt filter head listToAttrs match;
  root = ../..;
  lock = builtins.fromJSON (builtins.readFile (root + "/package-lock.json"));

  platform = match "(.*)-(.*)" system;
  cpu = { x86_64 = "x64"; aarch64 = "arm64"; }.${head platform};
  os = elemAt platform 1;
  isForThisPlatform = path:
    let package = lock.packages.${path};
    in path != "" && elem cpu package.cpu or [ cpu ] && elem os package.os or [ os ];

  runNode = script: attributes: derivation ({
    inherit system nodejs;
    builder = "${nodejs}/bin/node";
    args = [ script ];
  } // attributes);

  # npm downloads each package, so its settings for mirrors and proxies apply.
  tarballOf = path:
    let
      package = lock.packages.${path};
      name = package.name or (head (match ".*node_modules/(.*)" path));
    in runNode ./fetch.mjs {
      name = "${baseNameOf name}-${package.version}.tgz";
      package = "${name}@${package.version}";
      outputHash = package.integrity;
      outputHashMode = "flat";
      impureEnvVars = [ "npm_config_registry" "https_proxy" "no_proxy" "NODE_EXTRA_CA_CERTS" ];
    };

  tarballs = listToAttrs (map (path: { name = path; value = tarballOf path; })
    (filter isForThisPlatform (attrNames lock.packages)));

  sources = [ "package.json" "package-lock.json" "tsconfig.json" "LICENSE" "NOTICE" "bin" "man" "scripts" "src" ];
  isSource = path: _type:
    dirOf path != toString root || elem (baseNameOf path) sources;
in
runNode ./build.mjs {
  name = "wn-${lock.version}";
  src = builtins.path { name = "wn-source"; path = root; filter = isSource; };
  tarballs = builtins.toJSON tarballs;
  passAsFile = [ "tarballs" ];
} // {
  inherit tarballs;
  meta.mainProgram = "wn";
}
