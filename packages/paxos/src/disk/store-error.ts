// Re-exports the store's error class for the modules of this package.
export { StoreError } from '@troupe/actors/hosting'
