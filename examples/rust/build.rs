//! Asks pkg-config where the library was installed.
use std::process::Command;

fn main() {
    let output = Command::new("pkg-config")
        .args(["--variable=libdir", "ottla"])
        .output()
        .expect("pkg-config runs");
    let folder = String::from_utf8(output.stdout).expect("a path");
    assert!(output.status.success(), "pkg-config does not know ottla; PKG_CONFIG_PATH says where it looks");
    println!("cargo:rustc-link-search=native={}", folder.trim());
}
